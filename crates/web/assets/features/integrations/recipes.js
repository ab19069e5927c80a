// @ts-check
// The recipes that connect programs to a room. docs/integrations explains how they get past a host that is down, and
// tests/browser/logic/recipes.test.mjs checks that it has the same ones. Pure.

import { hashOf } from '../../connection/wire.js';
import { HOOK_KINDS } from './hook-recipes.js';
import { singleUrl } from './single-url.js';

/** @typedef {import('./keys.js').Purpose} Purpose */
/**
 * What a recipe is filled in with. `hosts` has the address of each replica, and `common` the one for a program that takes only one. None
 * ends with a slash.
 * @typedef {{ room: string, name: string, purpose: Purpose, id: string, key: string, hosts: string[], common: string }} Setup
 */
/** An instruction, with a `text` to copy that is called `label`. @typedef {{ instruction: string, label?: string, text?: string }} Step */
/**
 * A kind of program, with a suggestion for its `name`. `test` names its test button, if that can send an alert without a recovery.
 * @typedef {{ label: string, group: string, name: string, purposes: Purpose[], write: (setup: Setup) => Step[], test?: string, lacksRecovery?: boolean }} Kind
 */

/** Returns a room's path, without any character that means something to a shell or to YAML. @param {string} room */
function roomPath(room) {
  // `/rooms/..` would be another path.
  const name = /^#\.+$/.test(room) ? room : room.slice(1);
  return `/rooms/${encodeURIComponent(name).replace(/[!'()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16)}`)}`;
}

/** @param {Setup} setup */
const alertPath = ({ room, purpose }) => `${roomPath(room)}${purpose === 'page' ? '/incidents' : ''}?alertmanager`;

/**
 * Returns the lines of a loop that runs `curl` for one host after another, until it succeeds. The second round outlasts an election.
 * @param {string[]} hosts @param {string} args
 */
function curlLoop(hosts, args) {
  const list = [...hosts, ...hosts].map((host) => `'${host}'`).join(' ');
  return [`for host in ${list}; do`, `  curl -fsS -m 8 ${args} && break;`, 'done'];
}

/** Returns such a loop whose attempts share a new idempotency key. @param {string[]} hosts @param {string} args */
function keyedCurlLoop(hosts, args) {
  return ['id=$(od -An -N16 -tx1 /dev/urandom | tr -d " ")', ...curlLoop(hosts, `-H "Idempotency-Key: $id" ${args}`)];
}

/** The end of the route of an Alertmanager that pages, and the first of its receivers. */
const PAGING_ROUTES = `  routes:
    - matchers: [alertname = InfoInhibitor]
      receiver: nobody
    # This route pages for all other alerts, so keep it last.
    - receiver: oncall
      group_by: ['...']
      repeat_interval: 5m
receivers:
  - name: nobody`;

/** @param {Setup} setup @returns {Step[]} */
function alertmanager(setup) {
  const pages = setup.purpose === 'page';
  const receiver = pages ? 'oncall' : 'ops';
  const entries = setup.hosts.map(
    (host, at) => `
      - url: ${host}${alertPath(setup)}
        http_config: ${at ? '*key' : `&key { authorization: { credentials: '${setup.key}' } }`}`,
  );
  const text = `route:
  receiver: ${receiver}
  group_by: [alertname]
  group_wait: 1s
  group_interval: 10s
${pages ? PAGING_ROUTES : 'receivers:'}
  - name: ${receiver}
    webhook_configs:${entries.join('')}`;
  const inhibition = 'Do not let inhibit_rules hold back an alert that pages, because Alertmanager would not send its recovery.';
  const test = 'amtool --alertmanager.url=http://127.0.0.1:9093 alert add alertname=Test';
  return [
    {
      instruction: 'Put this into alertmanager.yml, and reload Alertmanager. It posts to every host, and the copies are joined.',
      label: 'Configuration',
      text,
    },
    ...(pages ? [{ instruction: inhibition }] : []),
    { instruction: 'To send a test alert, run this on its machine.', label: 'Test command', text: test },
  ];
}

/** @param {Setup} setup @returns {Step[]} */
function grafana(setup) {
  const first = 'Create a contact point, and add an integration of type Webhook with this URL.';
  const further = 'Add another Webhook to the same contact point, for the next host.';
  const policy =
    'Add a child policy for it, and set “Group by” to ..., “Group wait” to 1s, “Group interval” to 10s, and “Repeat interval” to 5m.';
  return [
    ...setup.hosts.map((host, at) => ({
      instruction: at ? further : first,
      label: `URL ${at + 1}`,
      text: `${host}${alertPath(setup)}&key=${setup.key}`,
    })),
    { instruction: 'Leave “Disable resolved message” off.' },
    ...(setup.purpose === 'page' ? [{ instruction: policy }] : []),
  ];
}

/** @param {Setup} setup */
function slackWebhook(setup, instruction = 'Enter this where the program asks for the URL of a Slack webhook.') {
  if (setup.purpose === 'post') return singleUrl(setup, instruction, `${roomPath(setup.room)}?slack&key=${setup.key}`);
  const rule = 'Every message pages unless it is green. A green one resolves an incident only if it clearly names the same check.';
  return singleUrl(setup, `${instruction} ${rule}`, `/hooks/slack/${setup.key}`);
}

/** @param {Setup} setup @returns {Step[]} */
function uptimeKuma(setup) {
  if (setup.purpose === 'post') return slackWebhook(setup, 'Add a notification of type Slack, with this Webhook URL.');
  const instruction =
    'Add a notification of type PagerDuty. Set “Priority” to “critical” and “Auto resolve or acknowledged” to “auto resolve”, and enter this Integration Key.';
  return [
    { instruction, label: 'Integration Key', text: setup.key },
    ...singleUrl(setup, 'Enter this as the Integration URL.', '/v2/enqueue'),
  ];
}

/** @param {Setup} setup @returns {Step[]} */
function cronJob({ hosts, key, name }) {
  // A heartbeat allows fewer characters in its name than an account.
  const job = /^[a-z\d_-]+$/.test(name) ? name : `job-${hashOf(name, 1_000_000)}`;
  const report = (/** @type {string} */ suffix) => curlLoop(hosts, `-o /dev/null "$host/ping/${key}/${job}${suffix}?timeout=25h"`);
  return [
    {
      instruction:
        'Add this line with crontab -e, and put your job in place of your-command. It pages if the job fails, or has not run for 25 hours.',
      label: 'Crontab line',
      text: `0 3 * * * your-command; result=$?; ${report('/$result')
        .map((line) => line.trim())
        .join(' ')}`,
    },
    {
      instruction: 'Run this once now, because nothing watches a job before its first report.',
      label: 'First report',
      text: report('').join('\n'),
    },
  ];
}

/** @param {Setup} setup @returns {Step[]} */
function curl({ hosts, room, key, purpose }) {
  if (purpose === 'post') {
    const text = keyedCurlLoop(hosts, `-d 'disk 3 is full' "$host${roomPath(room)}?key=${key}"`).join('\n');
    return [{ instruction: 'This sends a message. It is stored once, however many hosts have to be tried.', label: 'Command', text }];
  }
  const trigger = curlLoop(hosts, `-d 'disk 3 is full' "$host${roomPath(room)}/incidents?dedup=db1&key=${key}"`);
  const resolve = keyedCurlLoop(hosts, `-d '{"routing_key":"${key}","event_action":"resolve","dedup_key":"db1"}' "$host/v2/enqueue"`);
  return [
    {
      instruction: 'This pages whoever is on call. All alerts with the same dedup, here db1, make one incident.',
      label: 'Command',
      text: trigger.join('\n'),
    },
    { instruction: 'This resolves the incident when the problem is over.', label: 'Resolve command', text: resolve.join('\n') },
  ];
}

/** @param {Setup} setup @returns {Step[]} */
function calendar({ common, room, key }) {
  return [
    {
      instruction: 'Subscribe to this URL in your calendar app. It shows who is on call.',
      label: 'URL',
      text: `${common}${roomPath(room)}/oncall.ics?key=${key}`,
    },
  ];
}

/** @type {Record<string, Kind>} */
export const KINDS = {
  alertmanager: { label: 'Alertmanager', group: 'Monitors', name: 'alertmanager', purposes: ['page', 'post'], write: alertmanager },
  grafana: { label: 'Grafana', group: 'Monitors', name: 'grafana', purposes: ['page', 'post'], write: grafana, test: 'Test' },
  kuma: { label: 'Uptime Kuma', group: 'Monitors', name: 'uptime-kuma', purposes: ['page', 'post'], write: uptimeKuma, test: 'Test' },
  ...HOOK_KINDS,
  cron: { label: 'Cron job', group: 'Other programs', name: 'cron-job', purposes: ['page'], write: cronJob, lacksRecovery: true },
  slack: {
    label: 'Slack-style webhook',
    group: 'Other programs',
    name: 'webhook',
    purposes: ['post', 'page'],
    write: slackWebhook,
    test: 'Test',
  },
  curl: { label: 'curl', group: 'Other programs', name: 'script', purposes: ['page', 'post'], write: curl },
  calendar: { label: 'Calendar', group: 'Other programs', name: 'calendar', purposes: ['calendar'], write: calendar },
};
