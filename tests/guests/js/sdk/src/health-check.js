// A health check that uses one part of the SDK, chosen by the setting `use`.
import oldHttp, { send } from 'runner:plugin/http@0.1.1';
import { finding } from 'runner-plugin';
import * as http from 'runner-plugin/http';
import expected from './expected.json';
import { tasks } from './tasks.js';
import { observe } from './web.js';

const ADDRESS = 'https://tickets.example/';

console.info('loaded in', new Date().getFullYear() > 2000 ? 'this century' : 'another century');

export const settings = { use: { default: '' } };

function fail() {
  throw new Error('deep down');
}

const uses = {
  web() {
    for (const [i, result] of observe().entries()) {
      const found = JSON.stringify(result);
      const wanted = JSON.stringify(expected[i]);
      if (found !== wanted) throw new Error(`${found} is not ${wanted}`);
    }
  },
  get: () => console.log('city', http.get(new URL('city?q=ü', ADDRESS)).json().city),
  post: () => console.warn('status', http.post(ADDRESS, { json: { city: 'zürich' } }).status),
  old: () => console.log('status', oldHttp.send({ method: 'GET', url: ADDRESS, headers: [], body: [] }).status),
  noHeaders: () => send({ method: 'GET', url: ADDRESS }),
  textBody: () => send({ method: 'GET', url: ADDRESS, headers: [], body: 'text' }),
  numberHeader: () => http.get(ADDRESS, { headers: { age: 5 } }),
  unknownOption: () => http.post(ADDRESS, { city: 'bern' }),
  noKey: (cluster) => cluster.label(),
  stack: () => fail(),
};

export function healthCheck({ cluster, settings }) {
  if (settings.use === 'badFinding') return [finding('info', 'code', 'message', { remedy: 5 })];
  if (settings.use === 'order') return tasks.order().then((order) => (order === expected.at(-1) ? [] : [finding('error', 'order', order)]));
  if (settings.use in tasks) return tasks[settings.use]().then((result) => [finding('info', 'result', JSON.stringify(result))]);
  uses[settings.use](cluster);
  return [];
}
