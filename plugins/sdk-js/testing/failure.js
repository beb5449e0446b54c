/**
 * Returns what a capability throws when it gives no answer.
 * @param {string} kind
 * @param {string} message
 */
export const createFailure = (kind, message) => Object.assign(new Error(`${kind}: ${message}`), { payload: { kind, message } });
