// `Headers`, `Request` and `Response`. A body is bytes in memory. There is no `ReadableStream`, `Blob` or `FormData`.
import { AbortSignal } from './abort.js';
import { TextDecoder, TextEncoder } from './encoding.js';
import { URLSearchParams } from './search-params.js';
import { URL } from './url.js';

/** @typedef {Iterable<string[]> | Record<string, string>} HeadersInit */
/** @typedef {{ method?: string, headers?: HeadersInit, body?: unknown, signal?: AbortSignal | null }} RequestInit */

export class Headers {
  /** @type {Map<string, string>} */
  #values = new Map();

  /** @param {HeadersInit} [init] */
  constructor(init) {
    const entries = init && Symbol.iterator in init ? init : Object.entries(init ?? {});
    for (const [name, value] of /** @type {Iterable<string[]>} */ (entries)) this.append(name, value);
  }

  /** @type {(name: string, value: string) => void} */
  append(name, value) {
    this.set(name, this.has(name) ? `${this.get(name)}, ${value}` : value);
  }

  /** @type {(name: string, value: string) => void} */
  set(name, value) {
    this.#values.set(name.toLowerCase(), String(value).trim());
  }

  /** @param {string} name */
  get(name) {
    return this.#values.get(name.toLowerCase()) ?? null;
  }

  /** @param {string} name */
  has(name) {
    return this.#values.has(name.toLowerCase());
  }

  /** @param {string} name */
  delete(name) {
    this.#values.delete(name.toLowerCase());
  }

  /** @param {(value: string, name: string, headers: Headers) => void} visit */
  forEach(visit) {
    for (const [name, value] of this) visit(value, name, this);
  }

  entries() {
    return [...this.#values].sort(([a], [b]) => (a < b ? -1 : 1)).values();
  }

  keys() {
    return [...this].map(([name]) => name).values();
  }

  values() {
    return [...this].map(([, value]) => value).values();
  }

  [Symbol.iterator]() {
    return this.entries();
  }
}

/** Stands for the stream of a body, as far as libraries use it: they pass it on, cancel it, or read its one chunk. */
class BodyStream {
  /** @param {Uint8Array} bytes */
  constructor(bytes) {
    this.bytes = bytes;
  }

  cancel() {
    return Promise.resolve();
  }

  getReader() {
    const chunks = [this.bytes].values();
    return { read: () => Promise.resolve(chunks.next()), cancel: this.cancel, releaseLock() {} };
  }

  [Symbol.asyncIterator]() {
    return { next: this.getReader().read };
  }
}

/**
 * Returns the bytes of a body, and the content type that it implies.
 * @param {unknown} body
 * @returns {{ bytes: Uint8Array, type?: string }}
 */
function encodeBody(body) {
  if (body instanceof BodyStream) return { bytes: body.bytes };
  if (body instanceof ArrayBuffer) return { bytes: new Uint8Array(body) };
  if (ArrayBuffer.isView(body)) return { bytes: new Uint8Array(body.buffer, body.byteOffset, body.byteLength) };
  const bytes = new TextEncoder().encode(String(body));
  if (body instanceof URLSearchParams) return { bytes, type: 'application/x-www-form-urlencoded;charset=UTF-8' };
  return { bytes, type: 'text/plain;charset=UTF-8' };
}

/** What requests and responses share. */
class Message {
  bodyUsed = false;
  /** @type {BodyStream | null} */
  body = null;

  /**
   * @param {HeadersInit | undefined} headers
   * @param {unknown} body
   */
  constructor(headers, body) {
    this.headers = new Headers(headers);
    if (body === undefined || body === null) return;
    const { bytes, type } = encodeBody(body);
    this.body = new BodyStream(bytes);
    if (type && !this.headers.has('content-type')) this.headers.set('content-type', type);
  }

  bytes() {
    this.bodyUsed = true;
    return Promise.resolve(this.body?.bytes ?? new Uint8Array());
  }

  arrayBuffer() {
    return this.bytes().then((bytes) => bytes.slice().buffer);
  }

  text() {
    return this.bytes().then((bytes) => new TextDecoder().decode(bytes));
  }

  json() {
    return this.text().then((text) => JSON.parse(text));
  }
}

export class Request extends Message {
  /** @type {string} */
  url;
  /** @type {string} */
  method;
  /** @type {AbortSignal | null} */
  #signal;

  /**
   * @param {unknown} input A URL or another request.
   * @param {RequestInit} init
   */
  constructor(input, init = {}) {
    const base = input instanceof Request ? input : undefined;
    super(init.headers ?? base?.headers, init.body ?? base?.body);
    this.url = base?.url ?? new URL(String(input)).href;
    this.method = (init.method ?? base?.method ?? 'GET').toUpperCase();
    this.#signal = init.signal ?? (base ? base.#signal : null);
    if (this.body && ['GET', 'HEAD'].includes(this.method)) throw new TypeError(`a ${this.method} request cannot have a body`);
  }

  get signal() {
    return this.#signal ?? new AbortSignal();
  }

  /**
   * Returns the signal that the request was given, if any.
   * @param {Request} request
   */
  static findSignal(request) {
    return request.#signal;
  }

  clone() {
    return new Request(this);
  }
}

export class Response extends Message {
  url = '';

  /**
   * @param {unknown} [body]
   * @param {{ status?: number, statusText?: string, headers?: HeadersInit }} init
   */
  constructor(body, init = {}) {
    super(init.headers, body);
    this.status = init.status ?? 200;
    this.statusText = init.statusText ?? '';
    this.ok = this.status >= 200 && this.status < 300;
  }

  /** @returns {Response} */
  clone() {
    return Object.assign(new Response(this.body, this), { url: this.url });
  }
}
