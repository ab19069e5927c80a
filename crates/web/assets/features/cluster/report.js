// @ts-check
// Reads the replicas' answers to `status`, which are called reports, and puts them into words. Pure.

import { counting } from '../../widgets/dom.js';

/** @import { Reply } from '../../connection/wire.js' */

/** `site` is its address for browsers, if it has one. @typedef {{ id: number, role: string, address: string, site: string, isUp: boolean, lag?: number }} Replica */
/** `by` has answered. `leader` is 0 if it knows none. @typedef {{ by: number, leader: number, term: number, spare: number, replicas: Replica[], details: string[][] }} Report */
/** @typedef {'good' | 'warning' | 'problem'} Level */

/** @param {Reply} reply @returns {Report | undefined} */
export function parseReport({ data, fields }) {
  if (!fields) return undefined;
  const [by, leader, term, spare] = fields.slice(2).map(Number);
  const siteOf = (/** @type {string} */ wanted) =>
    data.find(([word, id, kind]) => word === 'door' && id === wanted && kind === 'web')?.[3] ?? '';
  const rows = data.filter(([word]) => word === 'replica');
  const replicas = rows.map(([, id, role, address, state, applied, lag]) => ({
    id: Number(id),
    role,
    address,
    site: siteOf(id),
    isUp: state === 'up',
    lag: applied === '0' && (state !== 'up' || !leader) ? undefined : Number(lag),
  }));
  return { by, leader, term, spare, replicas: replicas.sort((a, b) => a.id - b.id), details: data.filter(([word]) => word === 'detail') };
}

/** Returns the values of one kind of detail, about one replica or about any. @param {Report} report @param {string} kind @param {number} [id] */
export function detailsOf({ details }, kind, id) {
  return details.filter(([, about, what]) => what === kind && (!id || Number(about) === id)).map((fields) => fields.slice(3).join('|'));
}

/** A replica that is cut off also answers, but with old news. So a later term counts first, and then the leader's own word. @param {Report[]} reports */
export function chooseBest(reports) {
  const rank = (/** @type {Report} */ { by, leader, term }) => (leader ? 1 + 2 * term + Number(by === leader) : 0);
  return reports.toSorted((a, b) => rank(b) - rank(a)).at(0);
}

/** `all` are the reports that this page has got. @param {Replica} replica @param {Report} best @param {Report[]} all @returns {{ level: Level, text: string }} */
export function describeReplica({ id, isUp }, best, all) {
  const has = (/** @type {string} */ kind, /** @type {string} */ value) => detailsOf(best, kind, id).includes(value);
  if (!isUp) {
    const isRunning = all.some(({ by }) => by === id) || detailsOf(best, 'cut', id).length > 0 || detailsOf(best, 'cut').includes(`${id}`);
    return { level: 'problem', text: isRunning ? 'Cut off' : 'Down' };
  }
  if (has('disk', 'full')) return { level: 'problem', text: 'Disk full' };
  if (has('disk', 'slow')) return { level: 'warning', text: 'Slow disk' };
  if (has('lacks', 'entries') || has('lacks', 'files')) return { level: 'warning', text: 'Catching up' };
  return { level: 'good', text: 'Up' };
}

/** @param {number} spare */
const describeSpare = (spare) =>
  spare > 0 ? `The cluster can survive ${counting(spare, 'more failure')}.` : 'If one more fails, the chat stops.';

/** Says whether the cluster serves, and how many failures it survives. @param {Report} report @returns {{ level: Level, text: string }} */
export function describeCluster(report) {
  const voters = report.replicas.filter(({ role }) => role !== 'learner');
  const up = voters.filter(({ isUp }) => isUp);
  const needed = Math.floor(voters.length / 2) + 1;
  const count = `${up.length} of ${counting(voters.length, 'replica')} ${up.length === 1 ? 'is' : 'are'} up`;
  const stopped = 'The chat has stopped, but nothing that was sent is lost, and alerts still page.';
  if (up.length < needed) return { level: 'problem', text: `Only ${count}, and ${needed} are needed. ${stopped}` };
  if (up.filter(({ id }) => !detailsOf(report, 'disk', id).includes('full')).length < needed)
    return { level: 'problem', text: `Too many disks are full. ${stopped}` };
  if (!report.leader) return { level: 'warning', text: `${count}, and they are electing a leader.` };
  return { level: report.spare > 0 && up.length === voters.length ? 'good' : 'warning', text: `${count}. ${describeSpare(report.spare)}` };
}

/** Names the replicas that are down. It is empty if there are none. @param {Report} report */
export function describeDown({ replicas, spare }) {
  const down = replicas.filter(({ isUp }) => !isUp).map(({ id }) => id);
  if (!down.length) return '';
  return `${down.length > 1 ? `Replicas ${down.join(', ')} are` : `Replica ${down[0]} is`} down. ${describeSpare(spare)}`;
}

/** Remembers the leader, so that a change can be told. */
export class LeaderHistory {
  #leader = 0;
  #term = 0;
  /** The last change that this page has seen. @type {{ from: number, to: number, time: number } | undefined} */
  change;

  /** @param {Report} report @param {number} now the wall clock */
  learn({ leader, term }, now) {
    if (!leader || term < this.#term) return;
    if (this.#leader && leader !== this.#leader) this.change = { from: this.#leader, to: leader, time: now };
    this.#leader = leader;
    this.#term = term;
  }
}
