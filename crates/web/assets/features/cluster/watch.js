// @ts-check
// Watches the cluster while it serves, when nobody would notice a failure. It colours the dot, warns admins of a replica that is down,
// and opens the view of the cluster. In the demo, it also says when the leader has changed.

import { fetchHostSetup } from '../admin/host-setup.js';
import { $, put } from '../../widgets/dom.js';
import { LeaderHistory, describeDown, parseReport } from './report.js';
import { openClusterView } from './view.js';

/** Thousands of people may have a page open, but only a few are admins. */
const ASK_EVERY = { admin: 2000, other: 10_000 };
const CHANGE_SHOWN = 10_000;

/** @param {Talk} talk @param {Connection} connection */
export function setUpClusterWatch(talk, { link }) {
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
  /** What the last draw has said. */
  let drawn = '';

  $('state').onclick = () => {
    view = openClusterView(talk, link, { history, usedId: () => (talk.isUp ? talk.replica : 0), knownSetup });
    view.draw();
  };

  function ask() {
    [askedAt, askedDial] = [talk.now, link.dials];
    if (isDemo === undefined && talk.profile.isAdmin) {
      isDemo = false;
      fetchHostSetup(talk).then((setup) => {
        knownSetup = setup;
        isDemo = setup?.supervisor === 'demo';
      });
    }
    talk.ask(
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
    return [report && talk.isServed ? describeDown(report) : '', isRecent ? `Replica ${change.to} has taken over as leader.` : ''];
  }

  function drawIfChanged() {
    if (`${describe()}` !== drawn) talk.shell.changed();
  }

  /** Asks again when that is due. */
  function tick() {
    const isDue =
      askedDial !== link.dials || talk.now - askedAt >= ASK_EVERY[talk.profile.isAdmin || report?.leader === 0 ? 'admin' : 'other'];
    if (!talk.isServed) [report, askedAt] = [undefined, -Infinity];
    else if (isDue && !document.hidden) ask();
    drawIfChanged();
  }

  function draw() {
    const { isAdmin } = talk.profile;
    if (view?.dialog.open) view.draw();
    else view = undefined;
    const [warning, change] = describe();
    drawn = `${[warning, change]}`;
    $('state').toggleAttribute('data-degraded', Boolean(warning));
    $('replicahealth').hidden = !warning || !isAdmin;
    put($('replicahealth'), isAdmin ? warning : '');
    put($('leaderchange'), change);
  }

  return { draw, tick };
}
