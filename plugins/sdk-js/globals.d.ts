// The globals that a plugin has besides those of ECMAScript. There is no `fetch`, no timer and no event loop.
//
// If a project includes the library `dom`, both declarations of a class must agree. The conditional types see to that.

/** Writes to the plugin's log. `log` has the level `info`. */
interface Console {
  debug(...values: unknown[]): void;
  log(...values: unknown[]): void;
  info(...values: unknown[]): void;
  warn(...values: unknown[]): void;
  error(...values: unknown[]): void;
}
declare var console: Console;

interface TextEncoder {
  readonly encoding: string;
  encode(text?: string): Uint8Array<ArrayBuffer>;
}
declare var TextEncoder: typeof globalThis extends { onmessage: unknown; TextEncoder: infer Dom }
  ? Dom
  : new () => TextEncoder;

/** Decodes UTF-8, and no other encoding. */
interface TextDecoder {
  readonly encoding: string;
  readonly fatal: boolean;
  readonly ignoreBOM: boolean;
  decode(input?: ArrayBuffer | ArrayBufferView, options?: { stream?: boolean }): string;
}
declare var TextDecoder: typeof globalThis extends { onmessage: unknown; TextDecoder: infer Dom }
  ? Dom
  : new (label?: 'utf-8' | 'utf8', options?: { fatal?: boolean; ignoreBOM?: boolean }) => TextDecoder;

interface URLSearchParams {
  readonly size: number;
  get(name: string): string | null;
  getAll(name: string): string[];
  has(name: string, value?: string): boolean;
  append(name: string, value: string): void;
  set(name: string, value: string): void;
  delete(name: string, value?: string): void;
  sort(): void;
  forEach(visit: (value: string, name: string, all: URLSearchParams) => void): void;
  keys(): IterableIterator<string>;
  values(): IterableIterator<string>;
  entries(): IterableIterator<[string, string]>;
  [Symbol.iterator](): IterableIterator<[string, string]>;
  toString(): string;
}
declare var URLSearchParams: typeof globalThis extends { onmessage: unknown; URLSearchParams: infer Dom }
  ? Dom
  : new (init?: string | Record<string, string> | Iterable<string[]>) => URLSearchParams;

/** Hosts must be ASCII, and IP addresses are kept as they are written. */
interface URL {
  href: string;
  readonly origin: string;
  protocol: string;
  username: string;
  password: string;
  host: string;
  hostname: string;
  port: string;
  pathname: string;
  search: string;
  readonly searchParams: URLSearchParams;
  hash: string;
  toString(): string;
  toJSON(): string;
}
declare var URL: typeof globalThis extends { onmessage: unknown; URL: infer Dom }
  ? Dom
  : { new (url: string | URL, base?: string | URL): URL; canParse(url: string | URL, base?: string | URL): boolean };

declare function atob(base64: string): string;
declare function btoa(binary: string): string;
