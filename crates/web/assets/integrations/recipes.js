// @ts-check
// The recipes that connect programs to a room. docs/integrations explains how they get past a host that is down. Pure.

import { hashOf } from '../connection/wire.js';

/** @typedef {import('./keys.js').Purpose} Purpose */
/**
 * What a recipe is filled in with. `hosts` has the address of each replica, and `common` the one for a program that takes only one. None
 * ends with a slash.
 * @typedef {{ room: string, name: string, purpose: Purpose, id: string, key: string, hosts: string[], common: string }} Setup
 */
/** An instruction, with a `text` to copy that is called `label`. @typedef {{ instruction: string, label?: string, text?: string }} Step */
/** A kind of program, with a suggestion for its `name`. @typedef {{ label: string, name: string, purposes: Purpose[], write: (setup: Setup) => Step[] }} Kind */

const PROXY = '127.0.0.1:8480';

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

/** @param {Setup} setup @returns {Step[]} */
function alertmanager(setup) {
  const receiver = setup.purpose === 'page' ? 'oncall' : 'chat';
  const entries = setup.hosts.map((host) => `
      - url: ${host}${alertPath(setup)}
        http_config: { authorization: { credentials: '${setup.key}' } }`);
  const text = `route:
  receiver: ${receiver}
  group_by: [alertname]
  group_wait: 1s
  group_interval: 10s
receivers:
  - name: ${receiver}
    webhook_configs:${entries.join('')}`;
  const test = 'amtool --alertmanager.url=http://127.0.0.1:9093 alert add alertname=Test';
  return [
    { instruction: 'Put this into alertmanager.yml, and reload Alertmanager. It posts to every host, and the copies are joined.', label: 'Configuration', text },
    { instruction: 'To send a test alert, run this on its machine.', label: 'Test command', text: test },
  ];
}

/** @param {Setup} setup @returns {Step[]} */
function grafana(setup) {
  const first = 'Create a contact point, and add an integration of type Webhook with this URL.';
  const further = 'Add another Webhook to the same contact point, for the next host.';
  return [
    ...setup.hosts.map((host, at) => ({ instruction: at ? further : first, label: `URL ${at + 1}`, text: `${host}${alertPath(setup)}&key=${setup.key}` })),
    { instruction: 'Leave “Disable resolved message” off. In the notification policy, set “Group wait” to 1s and “Group interval” to 10s.' },
  ];
}

/** Returns the config of an nginx that tries each host under its own name, so that they need no common certificate. @param {string[]} hosts */
function failoverProxy(hosts) {
  const locations = hosts.map((host, at) => {
    const next = at + 1 < hosts.length ? ` error_page 502 503 504 = @host${at + 2};` : '';
    return `  location ${at ? `@host${at + 1}` : '/'} { proxy_pass ${host};${next} }`;
  });
  return `server {
  listen ${PROXY};
  access_log off;
  recursive_error_pages on;
  proxy_intercept_errors on;
  proxy_set_header Idempotency-Key $request_id;
  proxy_connect_timeout 2s;
  proxy_read_timeout 6s;
  proxy_ssl_server_name on;
  proxy_ssl_verify on;
  proxy_ssl_verify_depth 3;
  proxy_ssl_trusted_certificate /etc/ssl/certs/ca-certificates.crt;
${locations.join('\n')}
}`;
}

/** Returns the steps for a program that tries one URL once. @param {Setup} setup @param {string} instruction @param {string} path @returns {Step[]} */
function singleUrl({ hosts, common }, instruction, path) {
  const direct = { instruction, label: 'URL', text: common + path };
  if (hosts.length === 1) return [direct];
  const why = 'With that URL, a notification can be lost while a host is down. To prevent that, run nginx next to the program, with this in /etc/nginx/conf.d/plainsong.conf.';
  return [
    direct,
    { instruction: why, label: 'Proxy configuration', text: failoverProxy(hosts) },
    { instruction: 'Then give the program this URL instead.', label: 'Proxy URL', text: `http://${PROXY}${path}` },
  ];
}

/** @param {Setup} setup */
function slackWebhook(setup, instruction = 'Enter this where the program asks for the URL of a Slack webhook.') {
  return singleUrl(setup, instruction, `${roomPath(setup.room)}?slack&key=${setup.key}`);
}

/** @param {Setup} setup @returns {Step[]} */
function uptimeKuma(setup) {
  if (setup.purpose === 'post') return slackWebhook(setup, 'Add a notification of type Slack, with this Webhook URL.');
  const instruction = 'Add a notification of type PagerDuty. Set “Auto resolve or acknowledged” to “auto resolve”, and enter this Integration Key.';
  return [{ instruction, label: 'Integration Key', text: setup.key }, ...singleUrl(setup, 'Enter this as the Integration URL.', '/v2/enqueue')];
}

/** @param {Setup} setup @returns {Step[]} */
function cronJob({ hosts, key, name }) {
  // A heartbeat allows fewer characters in its name than an account.
  const job = /^[a-z\d_-]+$/.test(name) ? name : `job-${hashOf(name, 1_000_000)}`;
  const report = (/** @type {string} */ suffix) => curlLoop(hosts, `-o /dev/null "$host/ping/${key}/${job}${suffix}?timeout=25h"`);
  return [
    {
      instruction: 'Add this line with crontab -e, and put your job in place of your-command. It pages if the job fails, or has not run for 25 hours.',
      label: 'Crontab line',
      text: `0 3 * * * your-command; result=$?; ${report('/$result').map((line) => line.trim()).join(' ')}`,
    },
    { instruction: 'Run this once now, because nothing watches a job before its first report.', label: 'First report', text: report('').join('\n') },
  ];
}

/** @param {Setup} setup @returns {Step[]} */
function curl({ hosts, room, key, purpose }) {
  if (purpose === 'post') {
    const loop = curlLoop(hosts, `-H "Idempotency-Key: $id" -d 'disk 3 is full' "$host${roomPath(room)}?key=${key}"`);
    const text = ['id=$(od -An -N16 -tx1 /dev/urandom | tr -d " ")', ...loop].join('\n');
    return [{ instruction: 'This sends a message. It is stored once, however many hosts have to be tried.', label: 'Command', text }];
  }
  const trigger = curlLoop(hosts, `-d 'disk 3 is full' "$host${roomPath(room)}/incidents?dedup=db1&key=${key}"`);
  const resolve = curlLoop(hosts, `-d '{"routing_key":"${key}","event_action":"resolve","dedup_key":"db1"}' "$host/v2/enqueue"`);
  return [
    { instruction: 'This pages whoever is on call. All alerts with the same dedup, here db1, make one incident.', label: 'Command', text: trigger.join('\n') },
    { instruction: 'This resolves the incident when the problem is over.', label: 'Resolve command', text: resolve.join('\n') },
  ];
}

/** @param {Setup} setup @returns {Step[]} */
function calendar({ common, room, key }) {
  return [{ instruction: 'Subscribe to this URL in your calendar app. It shows who is on call.', label: 'URL', text: `${common}${roomPath(room)}/oncall.ics?key=${key}` }];
}

/** @type {Record<string, Kind>} */
export const KINDS = {
  alertmanager: { label: 'Alertmanager', name: 'alertmanager', purposes: ['page', 'post'], write: alertmanager },
  grafana: { label: 'Grafana', name: 'grafana', purposes: ['page', 'post'], write: grafana },
  kuma: { label: 'Uptime Kuma', name: 'uptime-kuma', purposes: ['page', 'post'], write: uptimeKuma },
  cron: { label: 'Cron job', name: 'cron-job', purposes: ['page'], write: cronJob },
  slack: { label: 'Slack-style webhook', name: 'webhook', purposes: ['post'], write: slackWebhook },
  curl: { label: 'curl', name: 'script', purposes: ['page', 'post'], write: curl },
  calendar: { label: 'Calendar', name: 'calendar', purposes: ['calendar'], write: calendar },
};
