// @ts-check
// Sends a few requests on a connection of their own, and closes it. The main connection's login is not affected, so a privilege that
// comes with a password ends with the last reply.

import { read, request } from './wire.js';

/** @import { Link } from './link.js' */
/** @import { Fields, Reply } from './wire.js' */

/** @typedef {(requests: Fields[]) => Promise<Reply[]>} Exchange */

/** A replica has this long to accept the connection, and then to answer all requests. */
const CONNECT_WITHIN = 5000;
const ANSWER_WITHIN = 20_000;

/** Returns the reply that a line completes, if it is a final line. @param {string} line @returns {Reply | undefined} */
export function parseFinalLine(line) {
  const { word, fields } = read(line);
  if (word === 'ok') return { fields, data: [] };
  return word === 'err' || word === 'retry' ? { code: fields[1], reason: fields[2], data: [], isForNow: word === 'retry' } : undefined;
}

/** Resolves with the replies that came, or with `null` if nothing was sent. @param {string} address @param {string[]} lines @returns {Promise<Reply[] | null>} */
function exchangeAt(address, lines) {
  return new Promise((resolve) => {
    /** @type {Reply[] | null} */
    let replies = null;
    /** The lines since the last final one. @type {string[][]} */
    const before = [];
    const socket = new WebSocket(`${address.replace(/^http/, 'ws')}/lines`);
    const end = () => {
      clearTimeout(timer);
      socket.onopen = socket.onmessage = socket.onclose = null;
      socket.close();
      resolve(replies);
    };
    let timer = setTimeout(end, CONNECT_WITHIN);
    socket.onopen = () => {
      clearTimeout(timer);
      timer = setTimeout(end, ANSWER_WITHIN);
      replies = [];
      lines.forEach((line) => socket.send(line));
    };
    socket.onmessage = ({ data }) => {
      const reply = parseFinalLine(data);
      if (!reply) before.push(read(data).fields);
      else if (replies?.push({ ...reply, data: before.splice(0) }) === lines.length) end();
    };
    socket.onclose = end;
  });
}

/**
 * Returns the function that sends requests, and resolves with one reply for each. A request that was sent and not answered gets the
 * code `UNKNOWN`, and one that reached no replica gets `UNREACHABLE`.
 * @param {Link} link @returns {Exchange}
 */
export function createExchange(link) {
  /** The address at which the last exchange failed. It is tried last. */
  let failed = '';
  return async (requests) => {
    // Without `ack|0`, a direct message that is pushed to this connection would count as delivered.
    const lines = ['ack|0', ...requests.map((fields) => request(...fields))];
    const addresses = [...new Set([link.door || link.own, ...link.doors])].sort((a, b) => Number(a === failed) - Number(b === failed));
    for (const address of addresses) {
      const received = await exchangeAt(address, lines);
      if (!received) continue;
      const replies = requests.map((_, at) => received[at + 1] ?? { code: 'UNKNOWN', data: [], isForNow: true });
      if (replies.some(({ isForNow }) => isForNow)) failed = address;
      return replies;
    }
    return requests.map(() => ({ code: 'UNREACHABLE', data: [], isForNow: true }));
  };
}
