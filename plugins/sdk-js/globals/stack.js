// Makes the stacks of errors name the author's files and lines, in place of the bundle's.

/**
 * A frame, as QuickJS hands it over. Lines and columns start at 1.
 * @typedef {{ getFunctionName(): string | null, getLineNumber(): number, getColumnNumber(): number }} Frame
 */

/** @typedef {{ column: number, source: number, line: number }} Span Where a part of a line of the bundle comes from. */

const BASE64_DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/** The SDK's own frames count toward the limit, and are left out afterwards. */
const MAX_FRAMES = 30;

/**
 * Decodes a segment of a source map: signed numbers, five bits to a digit.
 * @param {string} segment
 */
function decodeNumbers(segment) {
  const numbers = [];
  let value = 0;
  let shift = 0;
  for (const letter of segment) {
    const digit = BASE64_DIGITS.indexOf(letter);
    value |= (digit & 31) << shift;
    shift += 5;
    if (digit < 32) {
      numbers.push(value & 1 ? -(value >>> 1) : value >>> 1);
      value = 0;
      shift = 0;
    }
  }
  return numbers;
}

/**
 * Returns the spans of each line of the bundle, as JSON: objects would take many times the memory.
 * @param {string} mappings
 */
function decodeMappings(mappings) {
  let source = 0;
  let line = 0;
  return mappings.split(';').map((segments) => {
    /** @type {Span[]} */
    const spans = [];
    let column = 0;
    for (const numbers of segments.split(',').map(decodeNumbers)) {
      column += numbers[0] ?? 0;
      if (numbers.length < 4) continue;
      source += numbers[1];
      line += numbers[2];
      if (spans.length === 0 || numbers[1] !== 0 || numbers[2] !== 0) spans.push({ column, source, line });
    }
    return JSON.stringify(spans);
  });
}

/**
 * The last line of the bundle calls this while the plugin is built, so that no call pays for the decoding.
 * @param {{ sources: string[], mappings: string }} map
 */
function useSourceMap({ sources, mappings }) {
  const lines = decodeMappings(mappings);
  /** @param {Frame} frame */
  const printFrame = (frame) => {
    /** @type {Span[]} */
    const spans = JSON.parse(lines[frame.getLineNumber() - 1] ?? '[]');
    const span = spans.findLast(({ column }) => column < frame.getColumnNumber()) ?? spans[0];
    // The paths start in the project's `.runner`, where the SDK is. The author's files are outside.
    if (!span || !sources[span.source].startsWith('../')) return '';
    return `    at ${frame.getFunctionName() || '<anonymous>'} (${sources[span.source].slice(3)}:${span.line + 1})\n`;
  };
  Object.assign(Error, {
    stackTraceLimit: MAX_FRAMES,
    prepareStackTrace: (/** @type {unknown} */ _error, /** @type {Frame[]} */ frames) => frames.map(printFrame).join(''),
  });
}

Reflect.set(globalThis, Symbol.for('runner.useSourceMap'), useSourceMap);
