// Parses and prints URLs as the WHATWG's standard does, except for hosts: an international name is refused, and an IP
// address is kept as it is written.
import { repairText } from '../arguments.js';

/**
 * The parts of a URL, percent-encoded and without their delimiters. Null stands for a part that is absent.
 * @typedef {object} Parts
 * @property {string} scheme
 * @property {string} username
 * @property {string} password
 * @property {string | null} host
 * @property {string} port
 * @property {string} path
 * @property {string | null} query
 * @property {string | null} fragment
 */

/** The schemes that always have a host, and in which a backslash counts as a slash. */
const DEFAULT_PORTS = new Map([
  ['http', '80'],
  ['https', '443'],
  ['ws', '80'],
  ['wss', '443'],
  ['ftp', '21'],
]);

const MAX_PORT = 65535;

/** @param {string} marks The ASCII characters to encode, besides controls. */
function createEncoder(marks) {
  const pattern = new RegExp(`[^ -~]|[${marks}]`, 'gu');
  const encode = (/** @type {string} */ mark) => (mark === "'" ? '%27' : encodeURIComponent(mark));
  return (/** @type {string} */ text) => repairText(text).replace(pattern, encode);
}

export const encodeFragment = createEncoder(' "<>`');
export const encodeUserInfo = createEncoder(' "#<>?`{}/:;=@[\\\\\\]^|');
const encodeOpaque = createEncoder('');
const encodePath = createEncoder(' "#<>?`{}');
const encodeOtherQuery = createEncoder(' "#<>');
const encodeSpecialQuery = createEncoder(' "#<>\'');

/** @param {string} scheme */
export const isSpecial = (scheme) => DEFAULT_PORTS.has(scheme);

/** Whether the URL has no hierarchy, like `mailto:a@example.com`. */
export const isOpaque = (/** @type {Parts} */ parts) => parts.host === null && !parts.path.startsWith('/');

/** @type {(scheme: string, query: string) => string} */
export const encodeQuery = (scheme, query) => (isSpecial(scheme) ? encodeSpecialQuery : encodeOtherQuery)(query);

/** The message leaves out the URL, which may hold a secret. */
const invalid = (/** @type {string} */ reason) => new TypeError(`Invalid URL: ${reason}`);

/**
 * Returns the path from its root, encoded and without `.` and `..`.
 * @param {string} scheme
 * @param {string} path
 */
export function normalizePath(scheme, path) {
  if (path === '' && !isSpecial(scheme)) return '';
  const segments = (isSpecial(scheme) ? path.replaceAll('\\', '/') : path).replace(/^\//, '').split('/');
  const kept = [];
  for (const [i, segment] of segments.entries()) {
    const dots = segment.replace(/%2e/gi, '.');
    if (dots === '..') kept.pop();
    if (dots !== '.' && dots !== '..') kept.push(encodePath(segment));
    else if (i === segments.length - 1) kept.push('');
  }
  return `/${kept.join('/')}`;
}

/**
 * Parses `host` or `host:port`. The default port of the scheme becomes empty.
 * @param {string} scheme
 * @param {string} text
 */
export function parseHost(scheme, text) {
  if (/[^ -~]/.test(text)) throw invalid('the host must be ASCII; write an international name in its xn-- form');
  const match = /^(\[[0-9a-f.]*:[0-9a-f:.]+\]|[^ #%/:<>?@[\\\]^|]*)(?::(\d*))?$/i.exec(text);
  if (!match) throw invalid('the host or the port is malformed');
  const [, host, digits] = match;
  if (host === '' && (isSpecial(scheme) || digits !== undefined)) throw invalid('it has no host');
  if (Number(digits) > MAX_PORT) throw invalid(`the port is above ${MAX_PORT}`);
  const port = digits ? String(Number(digits)) : '';
  return { host: isSpecial(scheme) ? host.toLowerCase() : host, port: port === DEFAULT_PORTS.get(scheme) ? '' : port };
}

/**
 * Parses `user:password@host:port/path`.
 * @param {string} scheme
 * @param {string} text
 */
function parseAuthorityAndPath(scheme, text) {
  const [authority] = text.split('/', 1);
  const at = authority.lastIndexOf('@');
  const [username, ...password] = authority.slice(0, Math.max(at, 0)).split(':');
  return {
    username: encodeUserInfo(username),
    password: encodeUserInfo(password.join(':')),
    ...parseHost(scheme, authority.slice(at + 1)),
    path: normalizePath(scheme, text.slice(authority.length)),
  };
}

/**
 * Parses a URL, which may be relative if there is a base. Throws a TypeError if it is invalid.
 * @param {string} text
 * @param {Parts} [base]
 * @returns {Parts}
 */
export function parse(text, base) {
  const trimmed = text.replace(/^[\0- ]+|[\0- ]+$|[\t\n\r]/g, '');
  const [, ownScheme, ownRest, query, fragment] = /^(?:([a-z][a-z0-9+.-]*):)?([^?#]*)(?:\?([^#]*))?(?:#(.*))?$/is.exec(trimmed) ?? [];
  const scheme = ownScheme?.toLowerCase() ?? base?.scheme;
  if (scheme === undefined) throw invalid('it has no scheme, such as https:, and there is no base');
  const rest = isSpecial(scheme) ? ownRest.replaceAll('\\', '/') : ownRest;
  const ending = {
    query: query === undefined ? null : encodeQuery(scheme, query),
    fragment: fragment === undefined ? null : encodeFragment(fragment),
  };

  const isRelative = ownScheme === undefined || (isSpecial(scheme) && scheme === base?.scheme);
  if (base && isRelative && isOpaque(base) && !trimmed.startsWith('#')) throw invalid('the base has no path to start from');
  if (base && isRelative && !rest.startsWith('//')) {
    if (rest === '') return { ...base, ...ending, query: ending.query ?? base.query };
    const folder = rest.startsWith('/') ? '' : base.path.slice(0, base.path.lastIndexOf('/') + 1);
    return { ...base, ...ending, path: normalizePath(scheme, folder + rest) };
  }
  if (isSpecial(scheme)) return { scheme, ...parseAuthorityAndPath(scheme, rest.replace(/^\/+/, '')), ...ending };
  if (rest.startsWith('//')) return { scheme, ...parseAuthorityAndPath(scheme, rest.slice(2)), ...ending };
  const path = rest.startsWith('/') ? normalizePath(scheme, rest) : encodeOpaque(rest);
  return { scheme, username: '', password: '', host: null, port: '', path, ...ending };
}

/** @param {Parts} parts */
export const printHost = ({ host, port }) => (port === '' ? (host ?? '') : `${host}:${port}`);

/** @param {Parts} parts */
export function print(parts) {
  const { scheme, username, password, host, path, query, fragment } = parts;
  const user = password === '' ? username : `${username}:${password}`;
  const authority = host === null ? '' : `//${user === '' ? '' : `${user}@`}${printHost(parts)}`;
  // Without the dot, the path would be read as a host.
  const separator = host === null && path.startsWith('//') ? '/.' : '';
  return `${scheme}:${authority}${separator}${path}${query === null ? '' : `?${query}`}${fragment === null ? '' : `#${fragment}`}`;
}
