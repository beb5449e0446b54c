// Checks the arguments of the contract's functions. The runtime traps without a message if one has the wrong type.

/**
 * A WIT type, as `runner plugin build` describes it.
 * @typedef {{ kind: 'string' | 'bytes' | 'unchecked' }
 *   | { kind: 'number', max: number }
 *   | { kind: 'enum', cases: string[] }
 *   | { kind: 'option' | 'list', of: Type }
 *   | { kind: 'record', fields: [string, Type][] }} Type
 */

/**
 * Names the type of a value. The value itself may be a secret, so only numbers are shown.
 * @param {unknown} value
 */
function describe(value) {
  if (value === null || value === undefined || typeof value === 'number') return String(value);
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}

/**
 * Replaces unpaired surrogates, which UTF-8 cannot encode.
 * @param {string} text
 */
export const repairText = (text) => /** @type {string & { toWellFormed(): string }} */ (text).toWellFormed();

/**
 * Returns the value as the runtime takes it, or throws a TypeError that names `place`.
 * @param {unknown} value
 * @param {Type} type
 * @param {string} place
 * @returns {unknown}
 */
export function convert(value, type, place) {
  const mismatch = (/** @type {string} */ expected) => new TypeError(`${place} must be ${expected}, not ${describe(value)}`);
  switch (type.kind) {
    case 'string':
      if (typeof value !== 'string') throw mismatch('a string');
      return repairText(value);
    case 'number':
      if (typeof value !== 'number' || !(value >= 0 && value <= type.max)) throw mismatch(`a number from 0 to ${type.max}`);
      return Math.trunc(value);
    case 'bytes':
      if (value instanceof Uint8Array) return value;
      if (Array.isArray(value) && value.every((byte) => typeof byte === 'number')) return Uint8Array.from(value);
      throw mismatch('a Uint8Array');
    case 'enum':
      if (typeof value !== 'string' || !type.cases.includes(value)) {
        throw new TypeError(`${place} must be one of ${type.cases.join(', ')}`);
      }
      return value;
    case 'option':
      return value === null || value === undefined ? null : convert(value, type.of, place);
    case 'list':
      if (!Array.isArray(value)) throw mismatch('an array');
      return Array.from(value, (item, i) => convert(item, type.of, `${place}[${i}]`));
    case 'record': {
      if (typeof value !== 'object' || value === null) throw mismatch('an object');
      const fields = type.fields.map(([name, of]) => [name, convert(Reflect.get(value, name), of, `${place}.${name}`)]);
      return Object.fromEntries(fields);
    }
    default:
      return value;
  }
}

/**
 * Returns a function or method of the contract that checks its arguments first.
 * @param {string} name
 * @param {(...values: unknown[]) => unknown} call
 * @param {[string, Type][]} parameters
 */
export function guard(name, call, parameters) {
  /**
   * @this {unknown}
   * @param {unknown[]} values
   */
  return function (...values) {
    const converted = parameters.map(([parameter, type], i) => convert(values[i], type, `${name}: ${parameter}`));
    return call.apply(this, converted);
  };
}
