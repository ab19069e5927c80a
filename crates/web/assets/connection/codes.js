// @ts-check
// The codes of the texts by which the replica gives reasons.

/** @import { Reply } from './wire.js' */

/** @type {Map<string, string>} */
let codes = new Map();

/** Takes the reply to `codes`. @param {Pick<Reply, 'data'>} reply */
export function learnCodes({ data }) {
  codes = new Map(data.map(([, code, text]) => [text, code]));
}

/** Returns the code of a text, if it has one. @param {string} text */
export const codeOf = (text) => codes.get(text.replace(/\d+/g, '{}'));
