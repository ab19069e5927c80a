// @ts-check
// The benchmark's part in the page. The scripts of parts.mjs use what it puts on `window`.

export function installProbe() {
  /** A result is given up after this time. A page has settled when no reply has come for the shorter one. */
  const [PATIENCE, QUIET] = [60_000, 400];
  const now = () => performance.now();
  const $ = (/** @type {string} */ selector) => document.querySelector(selector);
  /** The requests since the last action, with their times. @type {string[]} */
  let requests = [];
  let [began, repliedAt] = [0, 0];

  const { send } = WebSocket.prototype;
  /** @param {string} line */
  WebSocket.prototype.send = function (line) {
    if (!/^(ping|status)$/.test(line)) {
      requests.push(`${Math.round(now() - began)}:${line.slice(0, 24)}`);
      repliedAt = now();
    }
    send.call(this, line);
  };

  /** Resolves after the next paint, with what `look` has seen just before it. @template T @param {() => T} [look] @returns {Promise<T | undefined>} */
  const painted = (look) =>
    new Promise((resolve) =>
      requestAnimationFrame(() => {
        const seen = look?.();
        const { port1, port2 } = new MessageChannel();
        port1.onmessage = () => resolve(seen);
        port2.postMessage(0);
      }),
    );

  /** Without `act`, the time runs from the start of the visit. @param {(() => void) | undefined} act @param {() => unknown} isShown */
  async function timed(act, isShown) {
    if (act) [began, requests] = [now(), []];
    act?.();
    let [last, longestFrame] = [now(), 0];
    for (let isDone = false; !isDone; last = now()) {
      isDone = Boolean(await painted(isShown));
      longestFrame = Math.max(longestFrame, now() - last);
      if (now() - began > PATIENCE) throw new Error(`never true: ${isShown}`);
    }
    do await new Promise((resolve) => setTimeout(resolve, QUIET));
    while (now() - repliedAt < QUIET && now() - last < 10 * QUIET);
    return { time: last - began, longestFrame, requests };
  }

  /** The time from each key to its paint. @type {number[]} */
  const keyTimes = [];
  addEventListener('keydown', ({ timeStamp }) => painted().then(() => keyTimes.push(now() - timeStamp)), true);

  const showsRoom = (/** @type {string} */ room) => $('#log')?.ariaLabel === room && $('#log .line');
  const endsWith = (/** @type {string} */ text) => $('#log')?.lastChild?.textContent?.includes(text);
  Object.assign(window, { $, now, painted, timed, keyTimes, showsRoom, endsWith });
}
