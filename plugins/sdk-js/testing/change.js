// Takes the place of the interface `change` in unit tests, as far as `runner-plugin/change` offers it. A test passes the
// change itself to the role's function.
import { fillIn } from './facts.js';
import { setMetric } from './metrics.js';

export { memberMetric } from './metrics.js';

/** @typedef {import('./facts.js').Values} Values */

/** @type {{ author: Values | null, policies: Values[], history: Values[] | Error }} */
const faked = { author: null, policies: [], history: [] };

/** @type {Map<string, string>} */
const fakedFacts = new Map();

/** @param {Values | null} given */
const createIdentity = (given) => given && fillIn({ user: 'root', sudoUser: null, host: 'scenario' }, given);

/**
 * @param {Values} given
 * @returns {Values}
 */
function createEntry(given) {
  const isRecorded = given.operation !== 'unrecorded';
  const usual = {
    operation: 'join',
    atMs: Date.now(),
    run: null,
    member: null,
    author: isRecorded ? {} : null,
    initiator: isRecorded ? 'operator' : null,
    labels: {},
    policies: [],
    overrideReason: null,
    outcome: null,
    hasChangedVoters: given.operation !== 'policy',
  };
  const entry = fillIn(usual, given);
  const labels = Object.entries(entry.labels).map(([key, value]) => ({ key, value }));
  return { ...entry, author: createIdentity(entry.author), labels };
}

/** @param {Values | null} given */
export function fakeAuthor(given) {
  faked.author = createIdentity(given);
}

/** @param {Values[]} given */
export function fakePolicies(given) {
  faked.policies = given;
}

/** @param {Values[] | Error} given */
export function fakeHistory(given) {
  faked.history = given instanceof Error ? given : given.map(createEntry);
}

/**
 * @param {string} id
 * @param {string} name
 * @param {Values | Error} given
 */
export function fakeMetric(id, name, given) {
  if (given instanceof Error) {
    setMetric(id, name, given);
    return;
  }
  const { value, rate = null, quantile = null } = fillIn({ value: null, rate: null, quantile: null }, given);
  if (typeof value !== 'number') throw new TypeError('a measurement needs a number as its `value`');
  setMetric(id, name, { value, rate, quantile });
}

/**
 * @param {string} name
 * @param {unknown} value
 */
export function fakeFact(name, value) {
  fakedFacts.set(name, JSON.stringify(value));
}

/** @param {string} name */
export function fact(name) {
  const json = fakedFacts.get(name);
  if (json === undefined) throw new Error(`the test has set no fact \`${name}\``);
  return json;
}

export const author = () => faked.author;

export const policies = () => [...faked.policies];

/** @returns {Values[]} */
export function history() {
  if (faked.history instanceof Error) throw faked.history;
  return faked.history;
}
