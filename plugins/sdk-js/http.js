// HTTP requests with text and JSON. Only a plugin that imports this module needs the capability `http`.
import { send } from 'runner:plugin/http@0.1.5';

/** @typedef {import('runner-plugin/http').Options} Options */
/** @typedef {string | { href: string }} Address */

const OPTIONS = ['headers', 'json', 'body', 'timeoutMs'];

/** An answer, read to its end. */
class Response {
  /** @param {import('runner:plugin/http@0.1.5').Response} answer */
  constructor({ status, headers, body }) {
    this.status = status;
    this.ok = status >= 200 && status < 300;
    this.body = body;
    /** @type {Record<string, string>} */
    this.headers = Object.create(null);
    for (const { name, value } of headers) {
      this.headers[name] = name in this.headers ? `${this.headers[name]}, ${value}` : value;
    }
  }

  text() {
    return new TextDecoder().decode(this.body);
  }

  json() {
    // The JSON of an error page would otherwise pass for an answer.
    if (!this.ok) throw new Error(`the server answered with status ${this.status}`);
    try {
      return JSON.parse(this.text());
    } catch (cause) {
      throw new Error('the answer is not JSON', { cause });
    }
  }
}

/** @param {unknown} value */
const isPlainObject = (value) =>
  typeof value === 'object' && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value));

/** @param {Options} options */
function checkOptions(options) {
  if (!isPlainObject(options)) throw new TypeError('http: the options must be an object, such as { json: value }');
  const unknown = Object.keys(options).find((key) => !OPTIONS.includes(key));
  if (unknown !== undefined) throw new TypeError(`http: unknown option \`${unknown}\`, expected one of ${OPTIONS.join(', ')}`);
  if (options.json !== undefined && options.body !== undefined) throw new TypeError('http: give `json` or `body`, not both');
  if (options.headers !== undefined && !isPlainObject(options.headers)) {
    throw new TypeError("http: `headers` must be an object, such as { accept: 'text/plain' }");
  }
}

/**
 * @param {string} method
 * @param {Address} url
 * @param {Options} options
 */
export function request(method, url, options = {}) {
  checkOptions(options);
  const headers = Object.entries(options.headers ?? {}).map(([name, value]) => ({ name, value }));
  let body = options.body ?? '';
  if (options.json !== undefined) {
    body = JSON.stringify(options.json);
    const hasType = headers.some(({ name }) => name.toLowerCase() === 'content-type');
    if (!hasType) headers.push({ name: 'content-type', value: 'application/json' });
  }
  const answer = send({
    method,
    url: typeof url === 'string' ? url : url?.href,
    headers,
    body: typeof body === 'string' ? new TextEncoder().encode(body) : body,
    timeoutMs: options.timeoutMs ?? null,
  });
  return new Response(answer);
}

/** @type {(url: Address, options?: Options) => Response} */
export const get = (url, options) => request('GET', url, options);

/** @type {(url: Address, options?: Options) => Response} */
export const post = (url, options) => request('POST', url, options);
