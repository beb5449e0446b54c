// The random half of `crypto`. The build imports this module if the project declares the capability `random`.
import { bytes } from 'runner:plugin/random@0.1.4';
import { isCalled } from '../globals/queue.js';

/** The most bytes that runner hands out at once. */
const MAX_BYTES = 4096;

/** @param {ArrayBufferView} array */
function getRandomValues(array) {
  if (!isCalled()) throw new Error("the top level of a module runs when the plugin is built: use crypto in the role's function");
  const target = new Uint8Array(array.buffer, array.byteOffset, array.byteLength);
  for (let start = 0; start < target.length; start += MAX_BYTES) {
    target.set(bytes(Math.min(MAX_BYTES, target.length - start)), start);
  }
  return array;
}

function randomUUID() {
  const id = new Uint8Array(16);
  getRandomValues(id);
  // These bits say "version 4" and "the variant of RFC 9562".
  id[6] = (id[6] & 0x0f) | 0x40;
  id[8] = (id[8] & 0x3f) | 0x80;
  const hex = Array.from(id, (byte) => byte.toString(16).padStart(2, '0')).join('');
  return hex.replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

Object.assign(globalThis, { crypto: { getRandomValues, randomUUID } });
