// @ts-check
// Loads the table of emoji, and notices when the server has another release of the web client than the one that runs.

import { learnEmoji } from '../store/text/emoji.js';
import { fetchHeaders } from '../connection/addresses.js';
import { $ } from '../widgets/dom.js';

/** The header that names the release of a file. */
const RELEASE = 'plainsong-release';
/** The time between two checks, and the time until a check without an answer is repeated. */
const CHECK_EVERY = 600_000;
const CHECK_AGAIN = 5000;

/**
 * Returns the function that starts the checks. An upgrade ends the connection, so it is called after each login.
 * @param {() => boolean} isSignedIn @param {() => void} changed
 */
export function watchRelease(isSignedIn, changed) {
  // The query of the script's URL names the release, which lets the browser cache the table of emoji, too.
  const { search } = new URL(/** @type {HTMLScriptElement} */ (document.querySelector('script[type=module]')).src);
  // That table is the one file of its own release whose headers the page can see.
  const release = fetch(`emoji.txt${search}`)
    .then(async (answer) => {
      if (answer.ok) learnEmoji(await answer.text());
      changed();
      return answer.headers.get(RELEASE);
    })
    .catch(() => null);
  let timer = 0;

  return async function check() {
    const own = await release;
    const served = (await fetchHeaders()).get(RELEASE);
    if (own && served) $('newer').hidden = own === served;
    clearTimeout(timer);
    if (isSignedIn()) timer = window.setTimeout(check, served ? CHECK_EVERY : CHECK_AGAIN);
  };
}
