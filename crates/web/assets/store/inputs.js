// @ts-check
// The one way in which a view, or a writer, finds out that it has nothing to do. Pure.

/** A copy of the inputs that each owner has last seen. @type {WeakMap<object, unknown>} */
const seen = new WeakMap();

/** What is frozen cannot change, so a large table costs one comparison. @param {any} value */
const isAtom = (value) => typeof value !== 'object' || value === null || Object.isFrozen(value);

/** @param {any} value @returns {unknown} */
function copy(value) {
  if (isAtom(value)) return value;
  if (Symbol.iterator in value) return Array.from(value, copy);
  return Object.fromEntries(Object.keys(value).map((key) => [key, copy(value[key])]));
}

/** @param {any} value @param {any} old @returns {boolean} */
function equals(value, old) {
  if (isAtom(value) || isAtom(old)) return Object.is(value, old);
  let count = 0;
  if (Symbol.iterator in value) {
    for (const element of value) if (!equals(element, old[count++])) return false;
    return count === old.length;
  }
  for (const key in value) {
    if (!(key in old) || !equals(value[key], old[key])) return false;
    count++;
  }
  return count === Object.keys(old).length && !Array.isArray(old);
}

/**
 * Returns whether the inputs differ from those of the owner's last call, and remembers them.
 * @param {object} owner usually the element that shows them @param {unknown} inputs plain data, which may have maps and sets
 */
export function hasChanged(owner, inputs) {
  if (seen.has(owner) && equals(inputs, seen.get(owner))) return false;
  seen.set(owner, copy(inputs));
  return true;
}
