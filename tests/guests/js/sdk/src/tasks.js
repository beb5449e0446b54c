// Asynchronous code. `order` also runs in Node.js, which must give the same result.

const ADDRESS = 'https://tickets.example/';

const sleep = (delayMs) => new Promise((resolve) => setTimeout(resolve, delayMs));

async function* count() {
  yield 1;
  yield await Promise.resolve(2);
}

export const tasks = {
  async order() {
    const seen = [];
    setTimeout(() => seen.push('timer'), 1);
    Promise.resolve().then(() => seen.push('first')).then(() => seen.push('third')).finally(() => seen.push('finally'));
    queueMicrotask(() => seen.push('second'));
    seen.push(await Promise.race([sleep(200).then(() => 'slow'), sleep(20).then(() => 'fast')]));
    seen.push(await Promise.all([1, Promise.resolve(2)]), await Promise.any([Promise.reject(0), 3]));
    seen.push(await Promise.allSettled([Promise.reject('no')]), await Promise.reject('caught').catch((reason) => reason));
    for await (const number of count()) seen.push(number);
    const request = new Request(ADDRESS, { method: 'post', headers: [['B', '1'], ['b', '2']], body: new URLSearchParams({ a: 'ü' }) });
    seen.push(request.method, [...request.headers], await request.clone().text());
    seen.push([...(await request.clone().body.getReader().read()).value], await new Response('a').body.cancel());
    return JSON.stringify(seen);
  },
  async retry() {
    const beganAtMs = Date.now();
    while (!(await fetch(ADDRESS)).ok) await sleep(60_000);
    return Date.now() - beganAtMs;
  },
  async abort() {
    const controller = new AbortController();
    setTimeout(() => controller.abort(), 1500);
    return fetch(ADDRESS, { signal: controller.signal }).catch((error) => error.name);
  },
  async forget() {
    fetch(ADDRESS);
    return 'done';
  },
  noAwait: async () => Promise.resolve(new Response('1')).json(),
  print: async () => console.log('n=%d', 3, new Map([['a', 1]])) ?? 'done',
  denied: () => fetch(ADDRESS),
  never: () => new Promise(() => {}),
  zone: async () => new Date().toLocaleString('en', { timeZone: 'Europe/Berlin' }),
  uuid: async () => crypto.randomUUID(),
};
