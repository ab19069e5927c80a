// @ts-check
// Watches the cluster while it serves, when nobody would notice a failure. It colours the dot, warns admins of a replica that is down,
// and opens the view of the cluster. In the demo, it also says when the leader has changed.

import { fetchHostSetup } from '../admin/host-setup.js';
import { $, put } from '../../widgets/dom.js';
import { LeaderHistory, describeDown, parseReport } from './report.js';
import { openClusterView } from './view.js';
import { hasChanged } from '../../store/inputs.js';

/** @import { Needs } from './index.js' */

/** Thousands of people may have a page open, but only a few are admins. */
const ASK_EVERY = { admin: 2000, other: 10_000 };
const CHANGE_SHOWN = 10_000;

/** @param {Needs} needs  */
export function setUpClusterWatch(needs) {
  const { link } = needs;
  const history = new LeaderHistory();
  /** That of the replica to which the chat is connected. @type {import('./report.js').Report | undefined} */
  let report;
  let askedAt = -Infinity;
  let askedDial = 0;
  /** Unknown until an admin has asked. The demo's user is one. @type {boolean | undefined} */
  let isDemo;
  /** @type {import('../admin/host-setup.js').HostSetup | undefined} */
  let knownSetup;
  /** @type {ReturnType<typeof openClusterView> | undefined} */
  let view;

  $('state').onclick = () => {
    view = openClusterView(needs, link, { history, usedId: () => (needs.session.isUp ? needs.session.replica : 0), knownSetup });
    view.update();
    view.draw();
  };

  function ask() {
    [askedAt, askedDial] = [needs.session.now, link.dials];
    if (isDemo === undefined && needs.profile.isAdmin) {
      isDemo = false;
      fetchHostSetup(needs.session).then((setup) => {
        knownSetup = setup;
        isDemo = setup?.supervisor === 'demo';
      });
    }
    needs.session.ask(
      ['status'],
      (reply) => {
        report = parseReport(reply);
        if (report) history.learn(report, Date.now());
        drawIfChanged();
      },
      { isOnce: true, isQuiet: true },
    );
  }

  function describe() {
    const { change } = history;
    const isRecent = isDemo && change && !view && Date.now() - change.time < CHANGE_SHOWN;
    return [report && needs.session.isServed ? describeDown(report) : '', isRecent ? `Replica ${change.to} has taken over as leader.` : ''];
  }

  function drawIfChanged() {
    if (hasChanged(history, describe())) needs.changed();
  }

  /** Asks again when that is due. */
  function tick() {
    const isDue =
      askedDial !== link.dials ||
      needs.session.now - askedAt >= ASK_EVERY[needs.profile.isAdmin || report?.leader === 0 ? 'admin' : 'other'];
    if (!needs.session.isServed) [report, askedAt] = [undefined, -Infinity];
    else if (isDue && !document.hidden) ask();
    drawIfChanged();
  }

  function draw() {
    const { isAdmin } = needs.profile;
    if (view?.dialog.open) view.draw();
    else view = undefined;
    const [warning, change] = describe();

    $('state').toggleAttribute('data-degraded', Boolean(warning));
    $('replicahealth').hidden = !warning || !isAdmin;
    put($('replicahealth'), isAdmin ? warning : '');
    put($('leaderchange'), change);
  }

  return { update: () => view?.dialog.open && view.update(), draw, poll: tick };
}
