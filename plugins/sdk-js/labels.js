/**
 * The object has no prototype, so that a key such as `constructor` is found only if it is a label.
 * @param {import('runner:plugin/change@0.1.5').Label[]} labels
 * @returns {import('runner-plugin').Labels}
 */
export const convertLabels = (labels) =>
  Object.setPrototypeOf(Object.fromEntries(labels.map(({ key, value }) => [key, value])), null);
