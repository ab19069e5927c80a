// @ts-check
// Lines of docs/reference/protocol.md, and what their codes mean to a person. Pure.

/**
 * A message. A reply that has arrived `isFolded` if only its thread shows it. A stored one `isCut` if its text may lack its end.
 * @typedef {{ id: number, from: string, to: string, text: string, time: number, isFolded?: boolean, isCut?: boolean }} Line
 */

/** Texts by their names. @typedef {Record<string, string>} Texts */

/** The fields of a request. @typedef {(string | number)[]} Fields */

/** @typedef {{ data: string[][], fields?: string[], code?: string, reason?: string, isForNow?: boolean }} Reply */

/** @typedef {(reply: Reply) => unknown} Done */

/** The line break inside a text: one line on the wire, no escapes. */
export const BREAK = '\u2028';

/** The sender of the cluster's own messages, in rooms and to one person. It is not an account, and nobody can write to it. */
export const PAGER = '@pager';

/** A longer text is hardly meant to be sent, even in parts. */
const TEXT_MAX = 200_000;

/** Colours, titles and cursor movements of a terminal. */
const ESCAPES = /\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)?|[ -/]*[0-~])/g;
const CONTROL = /[\0-\x08\n-\x1f\x7f-\x9f]/;

/** How many fields these have. The last one takes the rest of the line. @type {Record<string, number>} */
const FIELDS = { msg: 6, past: 6, event: 6, chat: 7, room: 5, incident: 6, incident_details: 6, person: 6, status: 4, profile: 3, activity_message: 6, activity_root: 4, err: 3, retry: 3, note: 3, bye: 3 };

/** A line of the server, without its key: its first word, and all its fields. @param {string} line */
export function read(line) {
  const fields = line.replace(/^@[^|]*\|/, '').split('|');
  const most = FIELDS[fields[0]];
  if (fields.length > most) fields.push(fields.splice(most - 1).join('|'));
  return { word: fields[0], fields };
}

/** The message of a `msg` or `past` line. Ids are exact up to 2^53. @param {string[]} fields */
export function message([, id, from, to, time, text]) {
  return { id: Number(id), from, to, time: Date.parse(time), text };
}

/** The chat that a message belongs to: a room, or the other person. @param {{ from: string, to: string }} line @param {string} me */
export const chatOf = ({ from, to }, me) => (to.startsWith('#') || from === me ? to : from);

/**
 * A name or a text inside a sentence. Written from right to left, it must not turn the others around. So it may neither end its isolation
 * nor leave one open, and loses the characters that override a direction.
 * @param {string} text
 */
export function inside(text) {
  let depth = 0;
  const balanced = `${text}`.replace(/[\u202a-\u202e\u2066-\u2069]/g, (mark) => {
    if (mark < '\u2066' || (mark === '\u2069' && depth === 0)) return '';
    depth += mark === '\u2069' ? -1 : 1;
    return mark;
  });
  return `\u2068${balanced}${'\u2069'.repeat(depth + 1)}`;
}

/** Without the characters that reverse the text after them: `\u202egnp.exe` looks like `exe.png`. @param {string} name */
export const unturned = (name) => name.replace(/[\u202a-\u202e\u2066-\u2069]/g, '');

/**
 * A request out of checked fields; only the last may hold a `|`. It throws before one line can become two.
 * @param {...(string | number)} fields
 */
export function request(...fields) {
  const isWrong = fields.some((field, at) => CONTROL.test(`${field}`) || (at < fields.length - 1 && `${field}`.includes('|')));
  if (isWrong) throw new RangeError('not a field');
  return fields.join('|');
}

/**
 * The name that was typed, or nothing if it cannot be one. The server folds letters beyond ASCII: browsers have other rules for some.
 * @param {string} typed
 */
export function asName(typed) {
  const name = typed.trim().replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  return /^#?[^\s#@|>\p{Cc}][^\s|>\p{Cc}]*$/u.test(name) ? name : '';
}

/**
 * The part of an address that names a chat, and perhaps a message in it: `#ops/61`, `#@bob` for a person.
 * @param {string} name @param {number} [id]
 */
export function addressOf(name, id = 0) {
  const chat = name.startsWith('#') || !name ? encodeURIComponent(name.slice(1)) : `@${encodeURIComponent(name)}`;
  return `#${chat}${id ? `/${id}` : ''}`;
}

/** @param {string} address */
export function nameIn(address) {
  if (viewIn(address).length) return '';
  try {
    const name = decodeURIComponent(address.slice(1).replace(/\/\d*$/, ''));
    if (name === `@${PAGER}`) return PAGER;
    return asName(name.startsWith('@') ? name.slice(1) : name && `#${name}`);
  } catch {
    return '';
  }
}

/** The parts of the address of a view that is no chat, such as `#/oncall/schedule`. @param {string} address */
export const viewIn = (address) => (address.startsWith('#/') ? address.slice(2).split('/') : []);

/** The message to which an address leads, if it names one. @param {string} address */
export const messageIn = (address) => Number(address.match(/^(?!#\/).*\/(\d+)$/)?.[1]) || undefined;

/** A number below `limit` that is always the same for a name. @param {string} name @param {number} limit */
export const hashOf = (name, limit) => [...name].reduce((sum, letter) => (sum * 31 + Number(letter.codePointAt(0))) % limit, 0);

/** @param {string} typed */
export const isPassword = (typed) => !CONTROL.test(typed);

/** What was typed or pasted, as the text of a message. Nothing if there is nothing to say. @param {string} typed */
export function asText(typed) {
  const broken = typed.replace(ESCAPES, '').replace(/\r\n?|[\n\v\f\x85\u2029]/g, BREAK);
  return broken.replace(new RegExp(CONTROL, 'g'), '').replace(/^\u2028+/, '').trimEnd();
}

/** @param {string} text */
export const isTooLong = (text) => text.length > TEXT_MAX;

/** The command that was typed, such as `/help`. `/me` is none, and neither is `/etc/passwd`. @param {string} typed */
export const commandIn = (typed) => typed.match(/^\/(?!me\s)\p{L}+(?=\s|$)/u)?.[0] ?? '';

// Whatever stands in front, also the key of a request.
const SECRET = /^[^\p{L}\d/]*(?:(?<=@)[^|\s]{1,64}\|[^\p{L}\d/]*)?(?:\/+(?:login|create|passwd|password|signin|redeem)(?![^\s|])|\/*(?:login|create|passwd|redeem|1|2|13|50)\|)/iu;

/**
 * Whether a text begins like a command or a request that takes a password: `/login bob …`, `login|bob|…`. The terminal client
 * has the same rule.
 * @param {string} text
 */
export const mayHoldPassword = (text) => SECRET.test(text);

/** A regex that finds this text. @param {string} text */
export const quoted = (text) => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');

/** A regex that finds only these names. @param {...string} names */
export const exactly = (...names) => `^(${names.map(quoted).join('|')})$`;

/** @type {Texts} */
const SENTENCES = {
  BAD_NAME: 'This name is not allowed. Use letters, digits, dots, hyphens and underscores, without spaces.',
  TOO_LONG: 'The message is too long.',
  NAME_TAKEN: 'This name is taken. If it is yours, sign in. If your account was imported and has no password yet, ask an admin for a welcome link.',
  NO_SUCH_USER: 'No account has this name.',
  NO_SUCH_ROOM: 'This room does not exist any more.',
  NOT_A_MEMBER: 'You are not in this room.',
  NO_SUCH_MESSAGE: 'This message does not exist any more.',
  WRONG_PASSWORD: 'The name or the password is wrong.',
  MAILBOX_FULL: 'Their mailbox is full. Try again when they have read their messages.',
  FORBIDDEN: 'Only the owner of the room may do that.',
  TOO_MANY: 'A limit of the server has been reached. Ask its operator.',
  TOO_LATE: 'It waited too long for the servers, and was given up. Check whether it was done, and try again if not.',
  UPGRADING: 'This is not available until all servers are upgraded.',
};

/** The other account has blocked this one. */
export const BLOCKED = { FORBIDDEN: 'You may not write here.' };

/** What a refusal says to a person: never its code. @param {string} code @param {Texts} own */
export const sentence = (code, own = {}) => own[code] ?? SENTENCES[code] ?? 'The server did not accept it.';

/** Returns the replicas' web addresses among the lines of a reply to `status`. @param {string[][]} lines */
export const webAddressesIn = (lines) => lines.filter(([word, , kind]) => word === 'door' && kind === 'web').map((line) => line[3]);
