// URLSearchParams: the pairs of a query, in the form `application/x-www-form-urlencoded`.
import { repairText } from '../arguments.js';
import { decodeBinary, encodeBinary } from './encoding.js';

/** @typedef {[string, string]} Pair */

/** The key of the method by which a URL connects its query to its `searchParams`. */
export const CONNECT = Symbol('connect');

/** @param {unknown} value */
const toText = (value) => repairText(String(value));

/** @param {string} text */
function decode(text) {
  const binary = encodeBinary(text.replaceAll('+', ' '));
  return decodeBinary(binary.replace(/%[0-9a-f]{2}/gi, (byte) => unescape(byte)));
}

/** @param {string} text */
function encode(text) {
  const encoded = encodeURIComponent(text).replaceAll('%20', '+');
  return encoded.replace(/[!'()~]/g, (mark) => escape(mark));
}

/**
 * @param {string} query
 * @returns {Pair[]}
 */
function parse(query) {
  const parts = query.split('&').filter((part) => part !== '');
  return parts.map((part) => {
    const [name, ...value] = part.split('=');
    return [decode(name), decode(value.join('='))];
  });
}

export class URLSearchParams {
  /** @type {Pair[]} */
  #pairs;
  /** @type {((query: string) => void) | undefined} */
  #onChange;

  /** @param {string | Record<string, string> | Iterable<string[]>} init */
  constructor(init = '') {
    if (typeof init !== 'object' || init === null) {
      this.#pairs = parse(toText(init ?? '').replace(/^\?/, ''));
      return;
    }
    const pairs = Symbol.iterator in init ? Array.from(init) : Object.entries(init);
    this.#pairs = pairs.map((pair) => {
      if (!Array.isArray(pair) || pair.length !== 2) throw new TypeError('URLSearchParams: each pair must be [name, value]');
      return [toText(pair[0]), toText(pair[1])];
    });
  }

  /**
   * @param {string} query
   * @param {(query: string) => void} onChange
   */
  [CONNECT](query, onChange) {
    this.#pairs = parse(query);
    this.#onChange = onChange;
  }

  /** @param {Pair[]} pairs */
  #replace(pairs) {
    this.#pairs = pairs;
    this.#onChange?.(this.toString());
  }

  /**
   * @param {string} name
   * @param {string} [value]
   */
  #find(name, value) {
    return this.#pairs.filter((pair) => pair[0] === toText(name) && (value === undefined || pair[1] === toText(value)));
  }

  get size() {
    return this.#pairs.length;
  }

  /** @param {string} name */
  get(name) {
    return this.getAll(name)[0] ?? null;
  }

  /** @param {string} name */
  getAll(name) {
    return this.#find(name).map(([, value]) => value);
  }

  /**
   * @param {string} name
   * @param {string} [value]
   */
  has(name, value) {
    return this.#find(name, value).length > 0;
  }

  /**
   * @param {string} name
   * @param {string} value
   */
  append(name, value) {
    this.#replace([...this.#pairs, [toText(name), toText(value)]]);
  }

  /**
   * @param {string} name
   * @param {string} value
   */
  set(name, value) {
    const [first, ...others] = this.#find(name);
    if (first === undefined) {
      this.append(name, value);
      return;
    }
    first[1] = toText(value);
    this.#replace(this.#pairs.filter((pair) => !others.includes(pair)));
  }

  /**
   * @param {string} name
   * @param {string} [value]
   */
  delete(name, value) {
    const found = this.#find(name, value);
    this.#replace(this.#pairs.filter((pair) => !found.includes(pair)));
  }

  sort() {
    this.#replace(this.#pairs.toSorted(([a], [b]) => Number(a > b) - Number(a < b)));
  }

  /** @param {(value: string, name: string, all: URLSearchParams) => void} visit */
  forEach(visit) {
    for (const [name, value] of this.#pairs) visit(value, name, this);
  }

  keys() {
    return this.#pairs.map(([name]) => name).values();
  }

  values() {
    return this.#pairs.map(([, value]) => value).values();
  }

  entries() {
    return this.#pairs.map((pair) => [...pair]).values();
  }

  [Symbol.iterator]() {
    return this.entries();
  }

  toString() {
    return this.#pairs.map(([name, value]) => `${encode(name)}=${encode(value)}`).join('&');
  }
}
