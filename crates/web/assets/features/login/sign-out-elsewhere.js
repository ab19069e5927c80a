// @ts-check
// Ends the logins that this browser has at the other addresses of the cluster. Their `out.html` does it: in a hidden frame, or in one
// window that visits them in turn. An address that has not answered is named on a button.
//
// When the cluster ends this login, a frame asks each address to check its own. No window can be opened then, because nobody has clicked.

import { $, el, put } from '../../widgets/dom.js';
import { addEndings } from './ending.js';
import { readLoss } from './lost-login.js';
import { MARK_HASH, markSignOut } from './shared-browser.js';
import { fetchSites, isAnswering, sharesStorage } from '../../connection/addresses.js';

/** @import { Link } from '../../connection/link.js' */
/** @import { Needs } from './index.js' */

/** An address answers within this, or not at all. */
const PATIENCE = 10_000;

/** @param {Needs} needs @param {Link} link @param {() => void} changed */
export function setUpAway(needs, link, changed) {
  const { keep } = needs;
  /** The other addresses, and whether a frame reaches their storage. @type {Map<string, boolean>} */
  const sites = new Map();
  /** Those that have not answered. @type {Set<string>} */
  const failed = new Set();
  /** Those that the window has yet to visit, beginning with the present one. @type {string[]} */
  let tour = [];
  /** @type {Window | null} */
  let visitor = null;
  let timer = 0;
  let wasLost = false;
  const outPage = () => (needs.site.provider ? `out.html${MARK_HASH}` : 'out.html');

  function know() {
    sites.clear();
    for (const site of [...link.doors, ...keep.get('sites', [])]) if (site !== location.origin) sites.set(site, sharesStorage(site));
    changed();
  }

  /** A replica has named its doors. The addresses are stored, because no replica may answer at *Sign out*. */
  async function learn() {
    know();
    const found = await fetchSites();
    if (!found.length || !needs.login.me || keep.get('name') !== needs.login.me) return;
    keep.set('sites', found);
    know();
  }

  const far = () => [...sites.keys()].filter((site) => !sites.get(site));

  /**
   * Visits these addresses in a window, which only a click may open. Those in `doubtful` are left out unless they answer, so that the
   * window does not show the browser's error page.
   * @param {string[]} all @param {string[]} [doubtful]
   */
  async function visit(all, doubtful = []) {
    failed.clear();
    clearTimeout(timer);
    tour = all;
    visitor = all.length ? window.open('', 'plainsong-out', 'popup,width=300,height=200') : null;
    await Promise.all(doubtful.map(async (site) => (await isAnswering(site)) || failed.add(site)));
    if (tour !== all) return;
    tour = all.filter((site) => !failed.has(site));
    goOn();
  }

  function goOn() {
    clearTimeout(timer);
    if (!visitor || visitor.closed) tour.splice(0).forEach((site) => failed.add(site));
    if (visitor && tour.length) {
      visitor.location.replace(`${tour[0]}/${outPage()}`);
      timer = window.setTimeout(() => (failed.add(`${tour.shift()}`), goOn()), PATIENCE);
    } else visitor?.close();
    changed();
  }

  function signOut() {
    if (needs.site.provider) markSignOut();
    // The content security policy lets the page ask only replicas, and not the sites of `web.origins`.
    visit(
      far(),
      far().filter((site) => link.doors.includes(site)),
    );
    openFrames(outPage(), (site) => failed.add(site));
  }

  /** @param {string} page @param {(site: string) => void} [onSilence] */
  function openFrames(page, onSilence) {
    for (const [site, isNear] of sites) {
      if (!isNear) continue;
      const frame = el('iframe', { src: `${site}/${page}`, hidden: true });
      document.body.append(frame);
      setTimeout(() => {
        if (frame.isConnected) onSilence?.(site);
        frame.remove();
        changed();
      }, PATIENCE);
    }
  }

  // An address whose replica is still down can be signed out by its service worker, so this tries each of them.
  $('away').onclick = () => visit([...failed]);
  addEventListener('message', ({ origin, source, data }) => {
    if (!sites.has(origin)) return;
    if (data === 'ready') return /** @type {Window} */ (source).postMessage('out', origin);
    [...document.querySelectorAll('iframe')].find((frame) => frame.contentWindow === source)?.remove();
    if (data) addEndings(keep, data);
    else failed.add(origin);
    changed();
    if (source !== visitor || origin !== tour[0]) return;
    tour.shift();
    goOn();
  });

  function draw() {
    const isLost = !needs.login.account && Boolean(readLoss(keep));
    if (isLost && !wasLost) openFrames('out.html#check');
    wasLost = isLost;
    const hosts = tour.length ? [] : [...failed].map((site) => new URL(site).host);
    $('away').hidden = !hosts.length;
    put($('away'), hosts.length ? `You may still be signed in at ${hosts.join(', ')}. Sign out there (opens a window)` : '');
    if (!needs.login.account && !isLost) return;
    for (const id of ['out', 'stop']) put($(id), far().length ? 'Sign out (opens a window for the other addresses)' : 'Sign out');
  }

  know();
  return { draw, learn, signOut };
}
