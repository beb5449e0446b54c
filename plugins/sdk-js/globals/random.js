// The random half of `crypto`, and `Math.random`.
import { bytes } from 'runner:plugin/random@0.1.5';
import { isCalled } from './queue.js';

/** The most bytes that runner hands out at once. */
const MAX_BYTES = 4096;

/** @param {ArrayBufferView} array */
export function getRandomValues(array) {
  if (!isCalled()) throw new Error("the top level of a module runs when the plugin is built: use crypto in the role's function");
  const target = new Uint8Array(array.buffer, array.byteOffset, array.byteLength);
  for (let start = 0; start < target.length; start += MAX_BYTES) {
    target.set(bytes(Math.min(MAX_BYTES, target.length - start)), start);
  }
  return array;
}

export function randomUUID() {
  const id = new Uint8Array(16);
  getRandomValues(id);
  // These bits say "version 4" and "the variant of RFC 9562".
  id[6] = (id[6] & 0x0f) | 0x40;
  id[8] = (id[8] & 0x3f) | 0x80;
  const hex = Array.from(id, (byte) => byte.toString(16).padStart(2, '0')).join('');
  return hex.replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

const randomAtBuild = Math.random;

/** @type {Uint32Array | undefined} */
let state;

/** QuickJS seeds its own generator when the plugin is built. This is xorshift128, with a seed from the call. */
export function random() {
  if (!isCalled()) return randomAtBuild();
  state ??= /** @type {Uint32Array} */ (getRandomValues(new Uint32Array(4)));
  const [first, , , last] = state;
  const mixed = first ^ (first << 11);
  state.copyWithin(0, 1);
  state[3] = last ^ (last >>> 19) ^ mixed ^ (mixed >>> 8);
  return state[3] / 2 ** 32;
}
