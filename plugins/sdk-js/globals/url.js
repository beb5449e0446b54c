// URL. As in browsers, a setter other than `href` ignores a value that is invalid.
import { CONNECT, URLSearchParams } from './search-params.js';
import * as syntax from './url-parts.js';

export class URL {
  #parts;
  #searchParams = new URLSearchParams();

  /**
   * @param {string | URL} url
   * @param {string | URL} [base]
   */
  constructor(url, base) {
    this.#parts = syntax.parse(String(url), base === undefined ? undefined : syntax.parse(String(base)));
    this.#connectSearchParams();
  }

  /**
   * @param {string | URL} url
   * @param {string | URL} [base]
   */
  static canParse(url, base) {
    try {
      return Boolean(new URL(url, base));
    } catch {
      return false;
    }
  }

  #connectSearchParams() {
    this.#searchParams[CONNECT](this.#parts.query ?? '', (query) => {
      this.#parts.query = query === '' ? null : query;
    });
  }

  /** @param {string} text */
  #setHost(text) {
    if (syntax.isOpaque(this.#parts)) return;
    try {
      Object.assign(this.#parts, syntax.parseHost(this.#parts.scheme, text));
    } catch {
      // The URL stays as it is.
    }
  }

  get href() {
    return syntax.print(this.#parts);
  }
  set href(value) {
    this.#parts = syntax.parse(String(value));
    this.#connectSearchParams();
  }

  get origin() {
    return syntax.isSpecial(this.#parts.scheme) ? `${this.protocol}//${this.host}` : 'null';
  }

  get protocol() {
    return `${this.#parts.scheme}:`;
  }
  set protocol(value) {
    const [scheme] = String(value).toLowerCase().split(':');
    if (!/^[a-z][a-z0-9+.-]*$/.test(scheme) || syntax.isSpecial(scheme) !== syntax.isSpecial(this.#parts.scheme)) return;
    this.#parts.scheme = scheme;
    // The port may be the default of the new scheme.
    if (this.#parts.host) this.#setHost(this.host);
  }

  get username() {
    return this.#parts.username;
  }
  set username(value) {
    if (this.#parts.host) this.#parts.username = syntax.encodeUserInfo(String(value));
  }

  get password() {
    return this.#parts.password;
  }
  set password(value) {
    if (this.#parts.host) this.#parts.password = syntax.encodeUserInfo(String(value));
  }

  get host() {
    return syntax.printHost(this.#parts);
  }
  set host(value) {
    if (/:\d+$/.test(value)) this.#setHost(value);
    else this.hostname = value;
  }

  get hostname() {
    return this.#parts.host ?? '';
  }
  set hostname(value) {
    this.#setHost(`${value}:${this.port}`);
  }

  get port() {
    return this.#parts.port;
  }
  set port(value) {
    this.#setHost(`${this.hostname}:${value}`);
  }

  get pathname() {
    return this.#parts.path;
  }
  set pathname(value) {
    if (!syntax.isOpaque(this.#parts)) this.#parts.path = syntax.normalizePath(this.#parts.scheme, String(value));
  }

  get search() {
    return this.#parts.query ? `?${this.#parts.query}` : '';
  }
  set search(value) {
    this.#parts.query = value === '' ? null : syntax.encodeQuery(this.#parts.scheme, String(value).replace(/^\?/, ''));
    this.#connectSearchParams();
  }

  get searchParams() {
    return this.#searchParams;
  }

  get hash() {
    return this.#parts.fragment ? `#${this.#parts.fragment}` : '';
  }
  set hash(value) {
    this.#parts.fragment = value === '' ? null : syntax.encodeFragment(String(value).replace(/^#/, ''));
  }

  toString() {
    return this.href;
  }

  toJSON() {
    return this.href;
  }
}
