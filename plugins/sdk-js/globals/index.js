// Installs the globals that QuickJS lacks, and a clock. globals.d.ts has their types.
//
// The top level of a plugin's modules runs while it is built, when runner cannot be called. `beginCall` ends that phase.
import { nowMs } from 'runner:plugin/clock@0.1.5';
import { log, text } from 'runner-plugin';
import { AbortController, AbortSignal } from './abort.js';
import { TextDecoder, TextEncoder } from './encoding.js';
import { Headers, Request, Response } from './messages.js';
import { QueuedPromise } from './promise.js';
import { clearTimer, enterCall, isCalled, queueMicrotask, readElapsedMs, setInterval, setTimeout } from './queue.js';
import { getRandomValues, random, randomUUID } from './random.js';
import { URLSearchParams } from './search-params.js';
import './stack.js';
import { URL } from './url.js';

/** @typedef {'debug' | 'info' | 'warn' | 'error'} Level */

const builtAtMs = Date.now();

/** @type {[Level, unknown[]][]} */
const earlyLines = [];

/** Connects the clock and the console to runner. */
export function beginCall() {
  enterCall();
  for (const [level, values] of earlyLines.splice(0)) log[level](...values);
}

/**
 * Fills the placeholders of a first text, such as `%s`, and shows what a `Map`, a `Set` or `Headers` contain.
 * @param {unknown[]} given
 */
function formatValues(given) {
  const isCollection = (/** @type {unknown} */ value) => value instanceof Map || value instanceof Set || value instanceof Headers;
  const [first, ...rest] = given.map((value) => (isCollection(value) ? [...value] : value));
  if (typeof first !== 'string') return given.length === 0 ? [] : [first, ...rest];
  const filled = first.replace(/%[sdifoOj]/g, (placeholder) => (rest.length > 0 ? text(rest.shift()) : placeholder));
  return [filled, ...rest];
}

/** @param {Level} level */
function createPrinter(level) {
  return (/** @type {unknown[]} */ ...given) => {
    const values = formatValues(given);
    if (isCalled()) log[level](...values);
    else earlyLines.push([level, values]);
  };
}

const now = () => (isCalled() ? Number(nowMs()) + readElapsedMs() : builtAtMs);

const CallDate = new Proxy(Date, {
  construct: (target, values, newTarget) => Reflect.construct(target, values.length > 0 ? values : [now()], newTarget),
  apply: (target) => new target(now()).toString(),
});
Date.now = now;
Date.prototype.constructor = CallDate;

Math.random = random;

// QuickJS has no time zones, and would ignore this option.
for (const name of /** @type {const} */ (['toLocaleString', 'toLocaleDateString', 'toLocaleTimeString'])) {
  const format = Date.prototype[name];
  Date.prototype[name] = function (/** @type {unknown} */ _locales = undefined, /** @type {{ timeZone?: string }} */ options = {}) {
    if ((options.timeZone ?? 'UTC') !== 'UTC') throw new RangeError(`${name} knows no time zones: use a package with its own data`);
    return format.call(this);
  };
}

const globals = {
  console: {
    debug: createPrinter('debug'),
    log: createPrinter('info'),
    info: createPrinter('info'),
    warn: createPrinter('warn'),
    error: createPrinter('error'),
    dir: createPrinter('info'),
    table: createPrinter('info'),
  },
  Date: CallDate,
  // QuickJS's own `performance.now` would trap.
  performance: { now: readElapsedMs },
  Promise: QueuedPromise,
  queueMicrotask,
  setTimeout,
  setInterval,
  clearTimeout: clearTimer,
  clearInterval: clearTimer,
  // `bind/fetch.js` replaces this.
  fetch: () => Promise.reject(new Error('to use fetch, add "http" to the capabilities in runner-plugin.toml')),
  crypto: { getRandomValues, randomUUID },
  AbortController,
  AbortSignal,
  Headers,
  Request,
  Response,
  TextDecoder,
  TextEncoder,
  URL,
  URLSearchParams,
};
for (const [name, value] of Object.entries(globals)) {
  Object.defineProperty(globalThis, name, { value, writable: true, configurable: true });
}
