// The queue of a call's tasks, and its timers. The engine runs its own queue only while the plugin is built.
//
// No time passes while a plugin computes. If it has nothing to do but wait, the clock jumps to the next timer.

/** @typedef {{ dueMs: number, intervalMs?: number, run: () => void }} Timer */

const queueInEngine = globalThis.queueMicrotask;

let isInCall = false;
let elapsedMs = 0;
let lastTimerId = 0;

/** @type {(() => void)[]} */
let microtasks = [];

/** @type {(() => void)[]} */
const requests = [];

/** @type {Map<number, Timer>} */
const timers = new Map();

/** Ends the build's phase, in which runner cannot be called. */
export function enterCall() {
  isInCall = true;
}

export const isCalled = () => isInCall;

/** Returns how far the timers have moved the clock. */
export const readElapsedMs = () => elapsedMs;

/** @param {() => void} task */
export function queueMicrotask(task) {
  if (isInCall) microtasks.push(task);
  else queueInEngine(task);
}

/**
 * Queues a task that waits for runner. It runs after the microtasks, and before the timers.
 * @param {() => void} task
 */
export function queueRequest(task) {
  requests.push(task);
}

/**
 * @param {boolean} isRepeated
 * @returns {(callback: (...values: unknown[]) => void, delayMs?: number, ...values: unknown[]) => number}
 */
const createScheduler = (isRepeated) => (callback, delayMs, ...values) => {
  const waitMs = Math.max(1, Math.trunc(Number(delayMs)) || 0);
  lastTimerId += 1;
  timers.set(lastTimerId, { dueMs: elapsedMs + waitMs, intervalMs: isRepeated ? waitMs : undefined, run: () => callback(...values) });
  return lastTimerId;
};

export const setTimeout = createScheduler(false);
export const setInterval = createScheduler(true);

/** @param {number} id */
export function clearTimer(id) {
  timers.delete(id);
}

/** Returns when the last timeout is due, or undefined if none is set. */
export function findLastDueMs() {
  const timeouts = [...timers.values()].filter((timer) => timer.intervalMs === undefined);
  return timeouts.length === 0 ? undefined : Math.max(...timeouts.map((timer) => timer.dueMs));
}

/**
 * Runs the next timer that is due by `limitMs`. Returns false if there is none.
 * @param {number} limitMs
 */
export function runNextTimer(limitMs) {
  const [next] = [...timers].sort(([, a], [, b]) => a.dueMs - b.dueMs);
  if (next === undefined || next[1].dueMs > limitMs) return false;
  const [id, timer] = next;
  elapsedMs = Math.max(elapsedMs, timer.dueMs);
  if (timer.intervalMs === undefined) timers.delete(id);
  else timer.dueMs += timer.intervalMs;
  timer.run();
  return true;
}

/** Runs the microtasks and the requests, and those that they add. */
export function runTasks() {
  while (microtasks.length > 0 || requests.length > 0) {
    const batch = microtasks;
    microtasks = [];
    if (batch.length === 0) requests.shift()?.();
    for (const task of batch) task();
  }
}
