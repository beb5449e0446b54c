// The globals that a plugin has besides those of ECMAScript.
//
// If a project includes the library `dom`, both declarations of a class must agree. The conditional types see to that.

/** Writes to the plugin's log. `log` has the level `info`. */
interface Console {
  debug(...values: unknown[]): void;
  log(...values: unknown[]): void;
  info(...values: unknown[]): void;
  warn(...values: unknown[]): void;
  error(...values: unknown[]): void;
  dir(value: unknown): void;
  table(value: unknown): void;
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

/** The types of `fetch` for a project without the library `dom`. */
declare namespace RunnerWeb {
  type HasDom = typeof globalThis extends { onmessage: unknown } ? true : false;
  /** Adds nothing to an interface that `dom` declares. */
  type Own<T> = HasDom extends true ? Record<never, never> : T;
  type HeadersInit = globalThis.Headers | Record<string, string> | string[][];
  type BodyInit = string | URLSearchParams | ArrayBuffer | ArrayBufferView | null;

  interface Headers {
    get(name: string): string | null;
    has(name: string): boolean;
    set(name: string, value: string): void;
    append(name: string, value: string): void;
    delete(name: string): void;
    forEach(visit: (value: string, name: string) => void): void;
    keys(): IterableIterator<string>;
    values(): IterableIterator<string>;
    entries(): IterableIterator<[string, string]>;
    [Symbol.iterator](): IterableIterator<[string, string]>;
  }
  interface Message {
    readonly url: string;
    readonly headers: globalThis.Headers;
    text(): Promise<string>;
    // biome-ignore lint/suspicious/noExplicitAny: code that is written for the DOM's `fetch` expects it.
    json(): Promise<any>;
    bytes(): Promise<Uint8Array>;
    arrayBuffer(): Promise<ArrayBuffer>;
  }
  interface RequestInit {
    method?: string;
    headers?: HeadersInit;
    body?: BodyInit;
    signal?: globalThis.AbortSignal | null;
  }
  interface Request extends Message {
    readonly method: string;
    clone(): globalThis.Request;
  }
  interface Response extends Message {
    readonly ok: boolean;
    readonly status: number;
    /** Empty in a server's response. */
    readonly statusText: string;
    clone(): globalThis.Response;
  }
  interface AbortSignal {
    readonly aborted: boolean;
    readonly reason: unknown;
    throwIfAborted(): void;
    addEventListener(type: 'abort', listener: () => void): void;
    removeEventListener(type: 'abort', listener: () => void): void;
  }
  interface AbortController {
    readonly signal: globalThis.AbortSignal;
    abort(reason?: unknown): void;
  }
  interface Crypto {
    getRandomValues<T extends ArrayBufferView>(array: T): T;
    randomUUID(): string;
  }
}

interface Headers extends RunnerWeb.Own<RunnerWeb.Headers> {}
declare var Headers: typeof globalThis extends { onmessage: unknown; Headers: infer Dom }
  ? Dom
  : new (init?: RunnerWeb.HeadersInit) => Headers;

interface RequestInit extends RunnerWeb.Own<RunnerWeb.RequestInit> {}
interface Request extends RunnerWeb.Own<RunnerWeb.Request> {}
declare var Request: typeof globalThis extends { onmessage: unknown; Request: infer Dom }
  ? Dom
  : new (input: string | URL | Request, init?: RequestInit) => Request;

interface Response extends RunnerWeb.Own<RunnerWeb.Response> {}
declare var Response: typeof globalThis extends { onmessage: unknown; Response: infer Dom }
  ? Dom
  : new (body?: RunnerWeb.BodyInit, init?: { status?: number; headers?: RunnerWeb.HeadersInit }) => Response;

interface AbortSignal extends RunnerWeb.Own<RunnerWeb.AbortSignal> {}
declare var AbortSignal: typeof globalThis extends { onmessage: unknown; AbortSignal: infer Dom }
  ? Dom
  : { timeout(delayMs: number): AbortSignal; abort(reason?: unknown): AbortSignal; any(signals: AbortSignal[]): AbortSignal };

interface AbortController extends RunnerWeb.Own<RunnerWeb.AbortController> {}
declare var AbortController: typeof globalThis extends { onmessage: unknown; AbortController: infer Dom }
  ? Dom
  : new () => AbortController;

/** Needs the capability `http`. */
declare function fetch(input: string | URL | Request, init?: RequestInit): Promise<Response>;

interface Crypto extends RunnerWeb.Own<RunnerWeb.Crypto> {}
declare var crypto: Crypto;

/** A timer does not wait: it runs when nothing else is left to do, and moves the clock on. */
declare function setTimeout<T extends unknown[]>(callback: (...values: T) => void, delayMs?: number, ...values: T): number;
declare function setTimeout(callback: (value?: never) => void, delayMs?: number): number;
declare function setInterval<T extends unknown[]>(callback: (...values: T) => void, delayMs?: number, ...values: T): number;
declare function clearTimeout(id: number | undefined): void;
declare function clearInterval(id: number | undefined): void;
declare function queueMicrotask(callback: () => void): void;
