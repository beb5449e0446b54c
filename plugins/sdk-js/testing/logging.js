// Takes the place of the interface `logging` in unit tests.

/** @type {string[]} */
let lines = [];

/** Returns a list that gets every line which is logged from now on. */
export function fakeLog() {
  lines = [];
  return lines;
}

/**
 * @param {string} level
 * @param {string} message
 */
export function log(level, message) {
  lines.push(`${level}: ${message}`);
}
