// @ts-check
// Random keys, for idempotent requests and for whatever else must not repeat.

export const createKey = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(12)), (byte) => byte.toString(36).padStart(2, '0')).join('');
