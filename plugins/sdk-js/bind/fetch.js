// `fetch`. The build imports this module if the project declares the capability `http`.
import { send } from 'runner:plugin/http@0.1.5';
import { dueTimesMs } from '../globals/abort.js';
import { Request, Response } from '../globals/messages.js';
import { findLastDueMs, isCalled, queueRequest, readElapsedMs, runNextTimer } from '../globals/queue.js';

/** These describe the connection, which is runner's. runner does not unpack a compressed response. */
const TRANSPORT_HEADERS = ['accept-encoding', 'connection', 'content-length', 'host', 'transfer-encoding'];

const MAX_TIMEOUT_MS = 0xffffffff;

/** The time on the timers' clock up to which the plugin has really waited. */
let waitedUntilMs = 0;

/** @param {Request} request */
function exchange(request) {
  const signal = Request.findSignal(request);
  signal?.throwIfAborted();
  // No timer can run while runner waits for the server. So runner gets the time at which the signal will have aborted.
  const dueMs = signal ? (dueTimesMs.get(signal) ?? findLastDueMs()) : undefined;
  const headers = [...request.headers].filter(([name]) => !TRANSPORT_HEADERS.includes(name));
  // A timer does not wait, so a retry would follow at once. runner waits instead, which counts towards the request's timeout.
  const delayMs = Math.min(readElapsedMs() - waitedUntilMs, MAX_TIMEOUT_MS);
  if (delayMs > 0) headers.push(['runner-delay-ms', String(delayMs)]);
  try {
    const answer = send({
      method: request.method,
      url: request.url,
      headers: headers.map(([name, value]) => ({ name, value })),
      body: request.body?.bytes ?? new Uint8Array(),
      timeoutMs: dueMs === undefined ? null : Math.min(delayMs + Math.max(1, dueMs - readElapsedMs()), MAX_TIMEOUT_MS),
    });
    const init = { status: answer.status, headers: answer.headers.map(({ name, value }) => [name, value]) };
    return Object.assign(new Response(answer.body, init), { url: request.url });
  } catch (error) {
    const cause = Reflect.get(Object(error), 'payload') ?? error;
    if (cause.kind === 'timeout' && dueMs !== undefined) {
      while (!signal?.aborted && runNextTimer(dueMs));
      signal?.throwIfAborted();
    }
    throw new TypeError('fetch failed', { cause });
  } finally {
    waitedUntilMs = readElapsedMs();
  }
}

/** @type {(input: unknown, init?: import('../globals/messages.js').RequestInit) => Promise<Response>} */
const fetch = (input, init) =>
  new Promise((resolve, reject) => {
    if (!isCalled()) throw new Error("the top level of a module runs when the plugin is built: call fetch in the role's function");
    const request = new Request(input, init);
    queueRequest(() => {
      try {
        resolve(exchange(request));
      } catch (error) {
        reject(error);
      }
    });
  });

Object.assign(globalThis, { fetch });
