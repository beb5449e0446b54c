// The metrics that a unit test has set.

/** @typedef {import('runner:plugin/change@0.1.5').Measurement} Measurement */

/** @type {Map<string, Measurement | Error>} */
const faked = new Map();

/**
 * @param {string} id
 * @param {string} name
 * @param {Measurement | Error} answer
 */
export function setMetric(id, name, answer) {
  faked.set(`${id}/${name}`, answer);
}

/**
 * @param {string} id
 * @param {string} name
 */
export function memberMetric(id, name) {
  const answer = faked.get(`${id}/${name}`);
  if (!answer) throw new Error(`the test has set no metric \`${name}\` for member ${id}`);
  if (answer instanceof Error) throw answer;
  return { ...answer };
}
