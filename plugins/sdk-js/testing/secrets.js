// Takes the place of the interface `secrets` in unit tests.
import { createFailure } from './failure.js';

/** @type {Map<string, string>} */
let secrets = new Map();

/** @param {Record<string, string>} granted */
export function fakeSecrets(granted) {
  secrets = new Map(Object.entries(granted));
}

/** @param {string} name */
export function get(name) {
  const text = secrets.get(name);
  if (text === undefined) throw createFailure('denied', `the test gave fakeSecrets no secret ${name}`);
  return { reveal: () => text };
}
