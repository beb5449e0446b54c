// Takes the place of the interface `http` in unit tests. Nothing is sent.
import { createFailure } from './failure.js';

/** @typedef {import('runner-plugin/testing').SentRequest} SentRequest */
/** @typedef {(request: SentRequest) => import('runner-plugin/testing').Reply} Server */

/** @type {Server} */
let server = () => ({ refused: { kind: 'denied', message: 'the test has not called fakeHttp' } });

/** @type {SentRequest[]} */
let requests = [];

/** @param {Server} answer */
export function fakeHttp(answer) {
  server = answer;
  requests = [];
  return requests;
}

/**
 * @param {import('runner:plugin/http@0.1.5').Request} request
 * @returns {import('runner:plugin/http@0.1.5').Response}
 */
export function send(request) {
  const sent = {
    method: request.method,
    url: request.url,
    headers: Object.fromEntries(request.headers.map(({ name, value }) => [name.toLowerCase(), value])),
    body: new TextDecoder().decode(request.body),
    timeoutMs: request.timeoutMs,
  };
  requests.push(sent);
  const { status = 200, headers = {}, json, body = '', refused } = server(sent);
  if (refused) throw createFailure(refused.kind, refused.message);
  const content = json === undefined ? body : JSON.stringify(json);
  return {
    status,
    headers: Object.entries(headers).map(([name, value]) => ({ name: name.toLowerCase(), value })),
    body: typeof content === 'string' ? new TextEncoder().encode(content) : content,
  };
}

/** Statuses whose response must have no body. */
const EMPTY_STATUSES = [204, 205, 304];

// Node.js's own `fetch` would reach the real server.
globalThis.fetch = async (input, init) => {
  const request = new Request(input, init);
  const headers = [...request.headers].map(([name, value]) => ({ name, value }));
  const body = new Uint8Array(await request.arrayBuffer());
  try {
    const answer = send({ method: request.method, url: request.url, headers, body, timeoutMs: null });
    const content = EMPTY_STATUSES.includes(answer.status) ? null : new Uint8Array(answer.body);
    return new Response(content, { status: answer.status, headers: answer.headers.map(({ name, value }) => [name, value]) });
  } catch (error) {
    throw new TypeError('fetch failed', { cause: Reflect.get(Object(error), 'payload') ?? error });
  }
};
