// @ts-check
// The dialog behind the green dot: the replicas, which one leads, and for admins what needs their attention.

import { fetchHostSetup } from '../admin/host-setup.js';
import { drawParts, drawSentence, hint, part } from '../../widgets/sections.js';
import { showDialog } from '../../widgets/dialogs.js';
import { counting, el, put, sync } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';
import { Probe } from './probe.js';
import { chooseBest, describeCluster, describeReplica } from './report.js';
import { checkBackups, checkCertificates, checkPaging, checkReplicas } from './upkeep.js';
import { clock } from '../../store/dates.js';

/** @import { Link } from '../../connection/link.js' */
/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Row } from '../../widgets/dom.js' */

/** @typedef {import('./report.js').Report} Report */
/** @typedef {import('./upkeep.js').Check} Check */

const ABOUT = 'Every replica keeps a copy of everything. A message counts as sent once most of them have it on their disks.';
/** @type {Texts} */
const ROLES = { leader: 'Leader', follower: 'Follower', candidate: 'Candidate', learner: 'Joining' };

/** @param {Check} check */
function drawCheck({ level, cause, remedy }) {
  const sign = level === 'good' || level === 'note' ? icon(level === 'good' ? 'check' : 'help') : icon('warning', level);
  return el(
    'li',
    { className: `check-${level}` },
    sign,
    el('p', {}, ...drawSentence(cause), ' ', remedy ? el('span', {}, ...drawSentence(remedy)) : ''),
  );
}

/** @param {string} title @param {Check[]} checks */
const checkPart = (title, checks) =>
  part(title, checks, () => el('section', {}, el('h3', {}, title), el('ul', {}, ...checks.map(drawCheck))));

function makeRow() {
  return el(
    'tr',
    {},
    el('th', { scope: 'row' }, el('b'), ' ', el('span', { className: 'badge' }), el('small')),
    el('td'),
    el('td'),
    el('td'),
  );
}

/** @param {Row} row @param {import('./report.js').Replica} replica @param {{ best: Report, all: Report[], used: number }} known */
function drawRow(row, replica, { best, all, used }) {
  const [head, role, state, lag] = row.children;
  const [name, badge, address] = head.children;
  const { level, text } = describeReplica(replica, best, all);
  put(name, `Replica ${replica.id}`);
  put(badge, replica.id === used ? 'You use this one' : '');
  put(address, (replica.site || replica.address).replace(/^https?:\/\//, ''));
  put(role, replica.isUp ? (ROLES[replica.role] ?? replica.role) : '–');
  role.className = replica.role;
  put(state, text);
  state.className = `state-${level}`;
  const noLag = replica.lag === 0 ? 'None' : 'Unknown';
  put(lag, replica.lag ? counting(replica.lag, 'entry', 'entries') : noLag);
}

/**
 * `usedId` returns the replica to which the chat is connected, or 0.
 * @param {Needs} needs @param {Link} link
 * @param {{ history: import('./report.js').LeaderHistory, usedId(): number, knownSetup?: import('../admin/host-setup.js').HostSetup }} watch
 */
export function openClusterView(needs, link, { history, usedId, knownSetup }) {
  const summary = el('p', { role: 'status' });
  const change = el('p', { className: 'hint', role: 'status' });
  const rows = el('tbody');
  const head = el('thead', {}, el('tr', {}, ...['Replica', 'Role', 'State', 'Lag'].map((title) => el('th', { scope: 'col' }, title))));
  const table = el('table', { ariaLabel: 'Replicas' }, head, rows);
  const upkeep = el('div');
  const dialog = showDialog('wide cluster', 'Cluster', summary, change, table, hint(ABOUT), upkeep);
  /** @type {Map<string, Probe>} */
  const probes = new Map();
  // Without a majority, the replica does not answer this.
  let setup = knownSetup;
  if (needs.profile.isAdmin) fetchHostSetup(needs.session).then((found) => (setup = found ?? setup));
  dialog.addEventListener('close', () => {
    probes.forEach((probe) => probe.stop());
    needs.oncall.schedule.showAll('cluster', false);
  });

  /** @param {Report} best @param {Report[]} all */
  function listUpkeep(best, all) {
    const now = Date.now();
    const { candidates, rooms } = needs.oncall.schedule;
    const failures = checkReplicas(best, all, setup);
    /** @type {Check[]} */
    let paging = [{ level: 'note', cause: 'checking your rooms' }];
    if (describeCluster(best).level === 'problem')
      paging = [{ level: 'problem', cause: 'alerts over HTTP page after about 30 seconds, and missed heartbeats do not' }];
    else if (needs.session.hasQuorum && candidates.every((room) => rooms.get(room)?.reach))
      paging = checkPaging(
        best,
        candidates.map((room) => [room, rooms.get(room)?.reach]),
      );
    return [
      ...(failures.length ? [checkPart('Replicas', failures)] : []),
      checkPart('Paging', paging),
      checkPart('Backups', checkBackups(all, setup, now)),
      checkPart('Certificates', checkCertificates(all, now)),
    ];
  }

  function update() {
    for (const site of link.doors) if (!probes.has(site)) probes.set(site, new Probe(site, needs.changed));
    needs.oncall.schedule.showAll('cluster', needs.profile.isAdmin);
  }

  function draw() {
    // Several addresses can lead to one replica.
    const all = [...new Map([...probes.values()].flatMap(({ report }) => (report ? [[report.by, report]] : []))).values()];
    const best = chooseBest(all);
    const hasTried = [...probes.values()].every((probe) => probe.hasTried);
    const silence = hasTried
      ? { level: 'problem', text: 'No replica answers this device. Check your network.' }
      : { level: 'note', text: 'Asking the replicas…' };
    const { level, text } = best ? describeCluster(best) : silence;
    summary.className = `summary-${level}`;
    put(summary, text);
    table.hidden = !best;
    if (best) history.learn(best, Date.now());
    put(
      change,
      history.change
        ? `The leader changed at ${clock(history.change.time)}: replica ${history.change.to} took over from replica ${history.change.from}.`
        : '',
    );
    if (best)
      sync(
        rows,
        best.replicas.map((replica) => ({ key: `${replica.id}`, replica })),
        makeRow,
        (row, { replica }) => drawRow(row, replica, { best, all, used: usedId() }),
      );
    drawParts(upkeep, best && needs.profile.isAdmin ? listUpkeep(best, all) : []);
  }
  return { dialog, update, draw };
}
