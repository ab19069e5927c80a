// @ts-check
// The part of the worker that carries out the *Acknowledge* button of a page's notification.

/* global Ring, readLogin, ring, sendRequest, worker */
/* exported acknowledge, acknowledgeTest */

/** How long one replica may take to answer, and after how long no further one is tried. */
const ACKNOWLEDGE_WAIT = 6000;
const ACKNOWLEDGE_DEADLINE = 20_000;
/** All addresses are tried this often, with a pause in between that outlasts an election. */
const ACKNOWLEDGE_ROUNDS = 3;
const ACKNOWLEDGE_PAUSE = 1000;
/** One request names at most this many incidents. */
const ACKNOWLEDGE_IDS_MAX = 100;

/**
 * Acknowledges the incidents that a page names, and none that has arrived since.
 * The notification stays until that is done, and rings again if it has failed.
 * @param {News} page
 */
async function acknowledge(page) {
  const ids = Ring.incidentsOf(page);
  const problem = await sendInParts(ids, page.seen, ACKNOWLEDGE_IDS_MAX).catch(() => 'The browser could not send it.');
  if (problem) return ring.showPage(worker.registration, page, problem);
  if (page.count > ids.length) await ring.showRestOfPage(worker.registration, page);
  return ring.closePages(worker.registration, (other) => {
    const named = Ring.incidentsOf(other);
    const hasMore = other.count > named.length;
    // A newer page can be for a new alert in the same incident.
    return !hasMore && !(Number(other.seen) > Number(page.seen)) && named.every((id) => ids.includes(id));
  });
}

/** A test page takes the same route as a real one. @param {Notification} notification */
async function acknowledgeTest(notification) {
  const problem = await sendAcknowledgement('contact|tested').catch(() => 'The browser could not send it.');
  if (problem) await ring.showTestPage(worker.registration, `Not acknowledged. ${problem}`);
  else notification.close();
}

/** With `seen`, an alert that has joined an incident since the page is not acknowledged. @param {number[]} ids @param {number | undefined} seen @param {number} size @returns {Promise<string>} */
async function sendInParts(ids, seen, size) {
  for (let from = 0; from < ids.length; from += size) {
    const part = ids.slice(from, from + size);
    const split = part.length > 1 ? () => sendInParts(part, seen, 1) : undefined;
    const problem = await sendAcknowledgement(`acknowledge|${part.join(',')}${seen ? `|${seen}|seen` : ''}`, split);
    if (problem) return problem;
  }
  return '';
}

/** Returns why it has failed, or an empty text. @param {string} line @param {() => Promise<string>} [split] takes over if the line is too long */
async function sendAcknowledgement(line, split) {
  const login = await readLogin();
  if (!login) return 'You are not signed in.';
  const request = `@${crypto.randomUUID()}|${line}`;
  const deadline = Date.now() + ACKNOWLEDGE_DEADLINE;
  let problem = 'No server could be reached.';
  for (let round = 0; round < ACKNOWLEDGE_ROUNDS; round++) {
    if (round) await new Promise((resolve) => setTimeout(resolve, ACKNOWLEDGE_PAUSE));
    for (const address of new Set([location.origin, ...login.addresses])) {
      if (Date.now() > deadline) return problem;
      const [word, code] = (await sendRequest(address, login, request, ACKNOWLEDGE_WAIT).catch(() => '')).split('|');
      // Removing an incident's message has resolved it.
      if (word === 'ok' || code === 'NO_SUCH_MESSAGE') return '';
      if (code === 'TOO_LONG' && split) return split();
      if (code === 'NOT_LOGGED_IN') return 'You are not signed in.';
      if (code === 'NOT_A_MEMBER') return 'You are not in this room.';
      if (word) problem = code === 'NO_QUORUM' ? 'Too many servers are down.' : 'The server did not accept it.';
    }
  }
  return problem;
}
