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
  const problem = await sendInParts(ids, page.seen).catch(() => 'The browser could not send it.');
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
  const problem = await sendAcknowledgement([], 'contact|tested').catch(() => 'The browser could not send it.');
  if (problem) await ring.showTestPage(worker.registration, `Not acknowledged. ${problem}`);
  else notification.close();
}

/** With `seen`, an alert that has joined an incident since the page is not acknowledged. @param {number[]} ids @param {number} [seen] */
async function sendInParts(ids, seen) {
  for (let from = 0; from < ids.length; from += ACKNOWLEDGE_IDS_MAX) {
    const part = ids.slice(from, from + ACKNOWLEDGE_IDS_MAX);
    const problem = await sendAcknowledgement(part, seen ? `acknowledge|${part.join(',')}|${seen}|seen` : undefined);
    if (problem) return problem;
  }
  return '';
}

/** Before release 0.6.0, a request has only one id. @param {number[]} ids */
async function sendOneByOne(ids) {
  for (const id of ids) {
    const problem = await sendAcknowledgement([id]);
    if (problem) return problem;
  }
  return '';
}

/** Returns why it has failed, or an empty text. @param {number[]} ids @returns {Promise<string>} */
async function sendAcknowledgement(ids, line = `acknowledge|${ids.join(',')}`) {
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
      const needsSimplerForm = ['BAD_REQUEST', 'UPGRADING', 'TOO_LONG'].includes(code);
      if (needsSimplerForm && line.endsWith('|seen')) return sendAcknowledgement(ids);
      if (needsSimplerForm && ids.length > 1) return sendOneByOne(ids);
      if (code === 'NOT_LOGGED_IN') return 'You are not signed in.';
      if (code === 'NOT_A_MEMBER') return 'You are not in this room.';
      if (word) problem = code === 'NO_QUORUM' ? 'Too many servers are down.' : 'The server did not accept it.';
    }
  }
  return problem;
}
