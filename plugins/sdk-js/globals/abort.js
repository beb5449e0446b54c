// `AbortController` and `AbortSignal`.
import { readElapsedMs, setTimeout } from './queue.js';

/** @typedef {(event: { type: string, target: AbortSignal }) => void} Listener */

/**
 * When the signals of `AbortSignal.timeout` abort, on the clock of the timers.
 * @type {WeakMap<object, number>}
 */
export const dueTimesMs = new WeakMap();

/** @type {WeakMap<AbortSignal, Set<Listener>>} */
const listeners = new WeakMap();

/**
 * @param {AbortSignal} signal
 * @param {unknown} reason
 */
function abort(signal, reason = new DOMException('This operation was aborted', 'AbortError')) {
  if (signal.aborted) return;
  signal.aborted = true;
  signal.reason = reason;
  const event = { type: 'abort', target: signal };
  signal.onabort?.(event);
  for (const listener of listeners.get(signal) ?? []) listener(event);
}

export class AbortSignal {
  aborted = false;
  /** @type {unknown} */
  reason;
  /** @type {Listener | null} */
  onabort = null;

  constructor() {
    listeners.set(this, new Set());
  }

  /** @type {(type: string, listener: Listener) => void} */
  addEventListener(type, listener) {
    if (type === 'abort') listeners.get(this)?.add(listener);
  }

  /** @type {(type: string, listener: Listener) => void} */
  removeEventListener(type, listener) {
    if (type === 'abort') listeners.get(this)?.delete(listener);
  }

  throwIfAborted() {
    if (this.aborted) throw this.reason;
  }

  /** @param {unknown} [reason] */
  static abort(reason) {
    const signal = new AbortSignal();
    abort(signal, reason);
    return signal;
  }

  /** @param {number} delayMs */
  static timeout(delayMs) {
    const signal = new AbortSignal();
    dueTimesMs.set(signal, readElapsedMs() + Math.max(1, Math.trunc(delayMs)));
    setTimeout(() => abort(signal, new DOMException('The operation was aborted due to timeout', 'TimeoutError')), delayMs);
    return signal;
  }

  /** @param {AbortSignal[]} sources */
  static any(sources) {
    const signal = new AbortSignal();
    for (const source of sources) {
      if (source.aborted) abort(signal, source.reason);
      source.addEventListener('abort', () => abort(signal, source.reason));
      const dueMs = dueTimesMs.get(source);
      if (dueMs !== undefined) dueTimesMs.set(signal, Math.min(dueMs, dueTimesMs.get(signal) ?? dueMs));
    }
    return signal;
  }
}

export class AbortController {
  signal = new AbortSignal();

  /** @param {unknown} [reason] */
  abort(reason) {
    abort(this.signal, reason);
  }
}
