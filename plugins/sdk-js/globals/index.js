// Installs the globals that QuickJS lacks, and a clock. globals.d.ts has their types.
//
// The top level of a plugin's modules runs while it is built, when runner cannot be called. `beginCall` ends that phase.
import { nowMs } from 'runner:plugin/clock@0.1.3';
import { log } from 'runner-plugin';
import { TextDecoder, TextEncoder } from './encoding.js';
import { URLSearchParams } from './search-params.js';
import './stack.js';
import { URL } from './url.js';

/** @typedef {'debug' | 'info' | 'warn' | 'error'} Level */

const builtAtMs = Date.now();
let isCalled = false;

/** @type {[Level, unknown[]][]} */
const earlyLines = [];

/** Connects the clock and the console to runner. */
export function beginCall() {
  isCalled = true;
  for (const [level, values] of earlyLines.splice(0)) log[level](...values);
}

/** @param {Level} level */
function createPrinter(level) {
  return (/** @type {unknown[]} */ ...values) => {
    if (isCalled) log[level](...values);
    else earlyLines.push([level, values]);
  };
}

const now = () => (isCalled ? Number(nowMs()) : builtAtMs);

const CallDate = new Proxy(Date, {
  construct: (target, values, newTarget) => Reflect.construct(target, values.length > 0 ? values : [now()], newTarget),
  apply: (target) => new target(now()).toString(),
});
Date.now = now;
Date.prototype.constructor = CallDate;

const globals = {
  console: {
    debug: createPrinter('debug'),
    log: createPrinter('info'),
    info: createPrinter('info'),
    warn: createPrinter('warn'),
    error: createPrinter('error'),
  },
  Date: CallDate,
  // No time passes within a call. QuickJS's own `performance.now` would trap.
  performance: { now: () => 0 },
  TextDecoder,
  TextEncoder,
  URL,
  URLSearchParams,
};
for (const [name, value] of Object.entries(globals)) {
  Object.defineProperty(globalThis, name, { value, writable: true, configurable: true });
}
