// @ts-check
// What admins see below the replicas: the state of backups, certificates and paging, and a remedy for each problem. Pure.
//
// In the texts, commands and settings stand between backticks.

import { codeOf } from '../../connection/codes.js';
import { describeReplica, detailsOf } from './report.js';
import { formatAge } from '../../store/dates.js';

/** @import { Texts } from '../../connection/wire.js' */

/** @typedef {import('./report.js').Report} Report */
/** @typedef {import('../admin/host-setup.js').HostSetup} HostSetup */
/** @typedef {{ level: import('./report.js').Level | 'note', cause: string, remedy?: string }} Check */

const DAY_SECONDS = 24 * 60 * 60;
/** Backups are taken daily, so one that is older than this has been missed. */
const BACKUP_SECONDS_MAX = 2 * DAY_SECONDS;
/** The notice of the expiry of a certificate that the operator renews, as in `plainsong status`. */
const NOTICE_SECONDS_MAX = 14 * DAY_SECONDS;

/** @param {Report} report @param {string} kind */
const ownDetail = (report, kind) => detailsOf(report, kind, report.by).at(0);

/** The commands for a page that could not ask its replica, because that needs a majority. */
const USUAL_REPAIRS = {
  start: 'plainsong server -i {id}',
  refill: 'plainsong apply',
  recover: 'plainsong apply --recover',
  usesApply: true,
};

/** @param {string} command @param {number} id @param {number[]} [lost] */
const fillIn = (command, id, lost = []) => `\`${command.replaceAll('{id}', `${id}`).replaceAll('{lost}', lost.join(','))}\``;

/** @param {number} id @param {Report} best @param {HostSetup} [setup] */
function adviseOnDown(id, best, setup) {
  const { start, refill, usesApply } = setup?.repairs ?? USUAL_REPAIRS;
  /** @type {Texts} */
  const starts = { service: `${fillIn(start, id)} on its host`, container: 'its container', demo: 'the key `r` in the demo’s terminal' };
  const starting = `start it again with ${starts[setup?.supervisor ?? ''] ?? fillIn(start, id)}, and it will catch up by itself`;
  const [leftBehindBy] = detailsOf(best, 'left_behind', id);
  if (leftBehindBy === 'restore') return `if it has data from before a restore, move that aside first; then ${starting}`;
  if (!leftBehindBy) return starting;
  const refilling = usesApply
    ? `run ${fillIn(refill, id)} where you keep the config`
    : `set its old data aside there with ${fillIn(refill, id)}; then ${starting}`;
  return `it has not joined since the recovery, so when its host is back, ${refilling}`;
}

/** Says how to go on if the majority does not return. @param {Report} best @param {HostSetup} [setup] @returns {Check[]} */
function checkMajority(best, setup) {
  const voters = best.replicas.filter(({ role }) => role !== 'learner');
  const survivors = voters.filter(({ isUp }) => isUp);
  if (best.leader || !survivors.length || 2 * survivors.length > voters.length || setup?.supervisor === 'demo') return [];
  const { recover, usesApply } = setup?.repairs ?? USUAL_REPAIRS;
  const [{ id }] = survivors;
  const others = best.replicas.map((replica) => replica.id).filter((other) => other !== id);
  const choice = survivors.length > 1 ? ', or the same for the survivor whose log reaches furthest' : '';
  const step = usesApply
    ? `run ${fillIn(recover, id)} where you keep the config`
    : `stop the replicas that are left, and run ${fillIn(recover, id, others)}${choice}`;
  const remedy = `wait for it if you can, because a recovery loses what only those hosts have; otherwise ${step}`;
  return [{ level: 'problem', cause: 'the majority is down or cut off', remedy }];
}

/** Says what to do about each replica that is not well. @param {Report} best @param {Report[]} all @param {HostSetup} [setup] @returns {Check[]} */
export function checkReplicas(best, all, setup) {
  const failures = best.replicas.flatMap((replica) => {
    const { id } = replica;
    const { level, text } = describeReplica(replica, best, all);
    /** @type {Texts} */
    const remedies = {
      Down: adviseOnDown(id, best, setup),
      'Cut off': 'check the network, the firewalls and the host names between it and the others',
      'Disk full': 'free some space on its disk',
      'Slow disk': 'find out what else keeps its disk busy',
    };
    return remedies[text] ? [{ level, cause: `replica ${id}: ${text.toLowerCase()}`, remedy: remedies[text] }] : [];
  });
  return [...failures, ...checkMajority(best, setup)];
}

/** One backup is enough to restore a cluster, so the newest counts. @param {Report[]} reports @param {HostSetup | undefined} setup @param {number} now @returns {Check[]} */
export function checkBackups(reports, setup, now) {
  if (setup?.supervisor === 'demo') return [{ level: 'good', cause: 'the demo keeps no data, so it needs no backup' }];
  const ages = reports.flatMap((report) => detailsOf(report, 'backup', report.by).map((age) => ({ id: report.by, age: Number(age) })));
  const [newest] = ages.sort((a, b) => a.age - b.age);
  const command = `\`${setup?.backup ?? 'plainsong backup --help'}\``;
  const isService = setup?.supervisor === 'service';
  if (!newest)
    return [
      {
        level: 'warning',
        cause: 'no replica that answers has taken a backup',
        remedy: isService ? `where you keep the config, run ${command}` : `on a host, run ${command} every day`,
      },
    ];
  const cause = `the newest backup was taken ${formatAge(now - 1000 * newest.age, now)}, by replica ${newest.id}`;
  if (newest.age <= BACKUP_SECONDS_MAX) return [{ level: 'good', cause }];
  return [
    {
      level: 'problem',
      cause,
      remedy: isService ? `\`journalctl -u plainsong-backup@${newest.id}\` on its host says why` : `run ${command} every day`,
    },
  ];
}

/** @param {Report[]} reports @param {number} now @returns {Check[]} */
export function checkCertificates(reports, now) {
  /** @type {Check[]} */
  const problems = [];
  const ends = [];
  const date = (/** @type {number} */ seconds) => new Date(1000 * seconds).toLocaleDateString('en-GB', { dateStyle: 'medium' });
  for (const report of reports) {
    const [expires, lifetime, source] = ownDetail(report, 'certificate')?.split(' ') ?? [];
    const delay = ownDetail(report, 'certificate_order');
    const diagnosis = `\`plainsong check-config --online\` and the replica’s log say why`;
    if (!expires) {
      if (delay) problems.push({ level: 'problem', cause: `replica ${report.by} has no certificate yet: ${delay}`, remedy: diagnosis });
      continue;
    }
    ends.push(Number(expires));
    const notice = source === 'acme' ? Number(lifetime) / 3 : Math.min(NOTICE_SECONDS_MAX, Number(lifetime) / 4);
    if (Number(expires) - now / 1000 > notice) continue;
    const remedy = source === 'acme' ? `its renewal fails, and ${diagnosis}` : 'replace the files that `tls` names in its config';
    problems.push({
      level: 'problem',
      cause: `the certificate of replica ${report.by} is valid only until ${date(Number(expires))}`,
      remedy,
    });
  }
  if (problems.length) return problems;
  if (ends.length) return [{ level: 'good', cause: `all are valid until ${date(Math.min(...ends))} or later` }];
  return [
    {
      level: 'note',
      cause: 'the replicas have none, so connections are encrypted only if a proxy does it',
      remedy: '`plainsong init` sets up hosts with HTTPS',
    },
  ];
}

/**
 * Members learn the cause and the remedy from their rooms. A report also knows of other rooms, but names no private one.
 * @param {Report} best @param {[string, import('../phones/reach.js').Reach | undefined][]} rooms are those of the admin @returns {Check[]}
 */
export function checkPaging(best, rooms) {
  const listed = rooms.flatMap(([name, reach]) => (reach?.isListed ? [{ name, findings: reach.findings ?? [] }] : []));
  const known = new Map(listed.flatMap(({ findings }) => findings).map((finding) => [finding.cause, finding]));
  const reported = [...detailsOf(best, 'paging'), ...detailsOf(best, 'paging_setup')];
  const failing = listed.filter(({ findings }) => findings.some(({ isProblem, cause }) => isProblem && !reported.includes(cause))).length;
  const countsOwnRooms = (/** @type {string} */ cause) => codeOf(cause) === 'CANNOT_PAGE' && Number(cause.match(/\d+/) ?? 1) <= failing;
  const others = reported.filter((cause) => !known.has(cause) && !countsOwnRooms(cause));
  /** @type {Check[]} */
  const checks = [
    ...[...known.values()].map(
      ({ isProblem, cause, remedy }) => /** @type {Check} */ ({ level: isProblem ? 'problem' : 'warning', cause, remedy }),
    ),
    ...others.map((cause) => /** @type {Check} */ ({ level: 'problem', cause, remedy: '`plainsong status` says what to do' })),
  ];
  if (checks.some(({ level }) => level === 'problem')) return checks;
  if (listed.length) return [{ level: 'good', cause: `ready in ${listed.map(({ name }) => name).join(', ')}` }, ...checks];
  return [
    { level: 'warning', cause: 'none of your rooms rings phones', remedy: '“Get started” in the admin panel shows how to set that up' },
  ];
}
