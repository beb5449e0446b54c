// `Promise`, on the SDK's own queue. The build rewrites `async` and `await` to use it.
import { queueMicrotask, runNextTimer, runTasks } from './queue.js';

/** @typedef {(value?: unknown) => unknown} Callback */

const EnginePromise = globalThis.Promise;

/**
 * The reasons of the rejected promises that have no handler yet.
 * @type {Map<QueuedPromise, unknown>}
 */
const unhandled = new Map();

export class QueuedPromise {
  /** @type {'pending' | 'fulfilled' | 'rejected'} */
  #state = 'pending';
  /** @type {unknown} */
  #value;
  /** @type {(() => void)[]} */
  #reactions = [];

  /** @param {(resolve: Callback, reject: Callback) => void} executor */
  constructor(executor) {
    this.#follow(executor);
  }

  /**
   * Lets `executor` settle this promise. Only its first answer counts.
   * @param {(resolve: Callback, reject: Callback) => void} executor
   */
  #follow(executor) {
    let hasAnswered = false;
    /** @type {(action: Callback) => Callback} */
    const once = (action) => (value) => {
      if (hasAnswered) return;
      hasAnswered = true;
      action(value);
    };
    const reject = once((reason) => this.#settle('rejected', reason));
    try {
      executor(once((value) => this.#resolve(value)), reject);
    } catch (error) {
      reject(error);
    }
  }

  /** @param {unknown} value */
  #resolve(value) {
    try {
      if (value === this) throw new TypeError('a promise cannot be resolved with itself');
      const then = Object(value) === value ? Reflect.get(Object(value), 'then') : undefined;
      if (typeof then === 'function') queueMicrotask(() => this.#follow(then.bind(value)));
      else this.#settle('fulfilled', value);
    } catch (error) {
      this.#settle('rejected', error);
    }
  }

  /**
   * @param {'fulfilled' | 'rejected'} state
   * @param {unknown} value
   */
  #settle(state, value) {
    this.#state = state;
    this.#value = value;
    if (state === 'rejected' && this.#reactions.length === 0) unhandled.set(this, value);
    for (const reaction of this.#reactions.splice(0)) queueMicrotask(reaction);
  }

  /**
   * @param {Callback} [onFulfilled]
   * @param {Callback} [onRejected]
   */
  // biome-ignore lint/suspicious/noThenProperty: this is a promise.
  then(onFulfilled, onRejected) {
    unhandled.delete(this);
    return new QueuedPromise((resolve, reject) => {
      const react = () => {
        const isFulfilled = this.#state === 'fulfilled';
        const handler = isFulfilled ? onFulfilled : onRejected;
        try {
          if (typeof handler === 'function') resolve(handler(this.#value));
          else if (isFulfilled) resolve(this.#value);
          else reject(this.#value);
        } catch (error) {
          reject(error);
        }
      };
      if (this.#state === 'pending') this.#reactions.push(react);
      else queueMicrotask(react);
    });
  }

  static get [Symbol.species]() {
    return QueuedPromise;
  }

  /** @param {unknown} value */
  static resolve(value) {
    return value instanceof QueuedPromise ? value : new QueuedPromise((resolve) => resolve(value));
  }
}

// The engine's other functions are generic: they use only the constructor, `resolve` and `then`.
for (const name of ['all', 'allSettled', 'any', 'race', 'reject', 'try', 'withResolvers']) {
  Reflect.set(QueuedPromise, name, Reflect.get(EnginePromise, name));
}
for (const name of ['catch', 'finally', Symbol.toStringTag]) {
  Object.defineProperty(QueuedPromise.prototype, name, { value: Reflect.get(EnginePromise.prototype, name), writable: true });
}

/**
 * Runs the queue until `answer` is settled, and returns its value or throws its reason. Any other answer is returned as it is.
 * @param {unknown} answer
 * @param {(reason: unknown) => void} onUnhandled Gets each rejection that nothing has handled.
 */
export function settle(answer, onUnhandled) {
  if (answer instanceof EnginePromise) {
    throw new TypeError('a role cannot be async while a module has an `await` at its top level');
  }
  /** @type {{ value?: unknown, reason?: unknown }[]} */
  const outcomes = [];
  if (typeof Reflect.get(Object(answer), 'then') === 'function') {
    QueuedPromise.resolve(answer).then(
      (value) => outcomes.push({ value }),
      (reason) => outcomes.push({ reason }),
    );
  } else {
    outcomes.push({ value: answer });
  }

  runTasks();
  while (outcomes.length === 0 && runNextTimer(Infinity)) runTasks();
  for (const reason of unhandled.values()) onUnhandled(reason);
  unhandled.clear();

  const [outcome] = outcomes;
  if (outcome === undefined) throw new Error('the function waits for a promise that nothing will settle');
  if ('reason' in outcome) throw outcome.reason;
  return outcome.value;
}
