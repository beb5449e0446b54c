// TextEncoder and TextDecoder, for UTF-8. They use the engine's own UTF-8 code, which is reached through percent-encoding
// and is much faster than a loop over the bytes.
import { repairText } from '../arguments.js';

/** Most bytes that are passed to one function as its arguments. */
const CHUNK_BYTES = 8192;

const LABELS = ['utf-8', 'utf8', 'unicode-1-1-utf-8'];

/** The first bytes of a sequence of three, and of four. They exclude overlong forms, surrogates and too large values. */
const START_OF_THREE = String.raw`(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])`;
const START_OF_FOUR = String.raw`(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])`;
const NEXT = String.raw`[\x80-\xbf]`;
const WHOLE = String.raw`[\xc2-\xdf]${NEXT}|${START_OF_THREE}${NEXT}|${START_OF_FOUR}${NEXT}{2}`;
const PARTIAL = String.raw`${START_OF_FOUR}${NEXT}?|${START_OF_THREE}|[\xc2-\xf4]`;

/** A whole sequence (captured), or the bytes that one replacement character stands for. */
const SEQUENCE = new RegExp(String.raw`(${WHOLE})|${PARTIAL}|[\x80-\xff]`, 'g');
const UNFINISHED = new RegExp(`(?:${PARTIAL})$`);

/**
 * Decodes UTF-8 that is given with one character per byte. Invalid bytes become U+FFFD.
 * @param {string} binary
 */
export function decodeBinary(binary) {
  return binary.replace(SEQUENCE, (_, whole) => (whole ? decodeURIComponent(escape(whole)) : '\ufffd'));
}

/**
 * Encodes a text as UTF-8, with one character per byte.
 * @param {string} text
 */
export const encodeBinary = (text) => unescape(encodeURIComponent(repairText(text)));

/** @param {unknown} input */
function readBinary(input) {
  let bytes;
  if (ArrayBuffer.isView(input)) bytes = new Uint8Array(input.buffer, input.byteOffset, input.byteLength);
  else if (input instanceof ArrayBuffer) bytes = new Uint8Array(input);
  else throw new TypeError('TextDecoder.decode: the input must be a Uint8Array, another view or an ArrayBuffer');
  const chunks = [];
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
    chunks.push(Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + CHUNK_BYTES)));
  }
  return chunks.join('');
}

export class TextEncoder {
  encoding = 'utf-8';

  encode(text = '') {
    const binary = encodeBinary(String(text));
    const bytes = new Uint8Array(binary.length);
    for (let i = 0; i < bytes.length; i += 1) bytes[i] = binary.charCodeAt(i);
    return bytes;
  }
}

export class TextDecoder {
  encoding = 'utf-8';
  /** The unfinished sequence at the end of the last part of a stream. */
  #rest = '';
  #isAtStart = true;

  constructor(label = 'utf-8', { fatal = false, ignoreBOM = false } = {}) {
    if (!LABELS.includes(String(label).trim().toLowerCase())) {
      throw new RangeError(`TextDecoder: only utf-8 is supported, not ${label}`);
    }
    this.fatal = fatal;
    this.ignoreBOM = ignoreBOM;
  }

  /** @param {ArrayBuffer | ArrayBufferView} input */
  decode(input = new Uint8Array(), { stream = false } = {}) {
    const all = this.#rest + readBinary(input);
    this.#rest = stream ? (UNFINISHED.exec(all.slice(-3))?.[0] ?? '') : '';
    const binary = all.slice(0, all.length - this.#rest.length);
    const dropsBom = this.#isAtStart && !this.ignoreBOM;
    this.#isAtStart = !stream || (this.#isAtStart && binary === '');

    let text;
    try {
      text = decodeURIComponent(escape(binary));
    } catch {
      if (this.fatal) throw new TypeError('TextDecoder.decode: the input is not valid UTF-8');
      text = decodeBinary(binary);
    }
    return dropsBom && text.startsWith('\ufeff') ? text.slice(1) : text;
  }
}
