// @ts-check
// The recipes for hosted services and other programs that post to `/hooks/`. docs/integrations/hosted-monitors.md has the same ones. Pure.

import { singleUrl } from './single-url.js';

/** @typedef {import('./recipes.js').Kind} Kind */
/** @typedef {import('./recipes.js').Setup} Setup */
/** @typedef {import('./recipes.js').Step} Step */

const DATADOG_PAYLOAD = `{"alert_uid": "$ALERT_CYCLE_KEY", "state": "$ALERT_TRANSITION", "time": "$DATE", "title": "$EVENT_TITLE",
 "message": "$TEXT_ONLY_MSG", "link_to_upstream_details": "$LINK", "severity": "$ALERT_PRIORITY"}`;
const HEALTHCHECKS_BODY = '{"alert_uid": "$CODE", "state": "$STATUS", "title": $NAME_JSON}';
const JSON_BODY = '{"alert_uid": "db1-disk", "state": "alerting", "title": "disk 3 is full"}';

/**
 * Returns the recipe of a service that takes a URL for each host.
 * @param {string} sender is its word in the URL @param {string} instruction says where the URLs go @param {Step[]} later
 * @returns {Kind['write']}
 */
function urlPerHost(sender, instruction, later = [], query = '') {
  return ({ hosts, key }) => {
    const urls = hosts.map((host, at) => ({
      instruction: at ? '' : instruction,
      label: `URL ${at + 1}`,
      text: `${host}/hooks/${sender}/${key}${query}`,
    }));
    return [...urls, ...later];
  };
}

const cloudWatch = urlPerHost('sns', 'Create an SNS topic, and an HTTPS subscription for each URL.', [
  { instruction: 'The room gets a link for each subscription. Open each one to confirm it.' },
  { instruction: 'In every alarm, notify the topic for both states, “In alarm” and “OK”. Without “OK”, no recovery arrives.' },
]);
const google = urlPerHost('google', 'In Cloud Monitoring, add a notification channel of type Webhook for each URL.', [
  { instruction: 'In each alerting policy, choose all of these channels, and turn on the notification for an incident’s closure.' },
]);
const azure = urlPerHost(
  'azure',
  'In an action group, add an action of type Webhook for each URL. Enable the common alert schema in each.',
  [
    { instruction: 'Add the action group to your alert rules, and let them resolve their alerts automatically.' },
    {
      instruction:
        'Give each rule for an outage the severity Sev 0, 1 or 2. The default, Sev 3, is a warning, which paging hours can hold.',
    },
  ],
);
const sentry = urlPerHost('sentry', 'Create an internal integration for each URL.', [
  { instruction: 'In each, turn on “Alert Rule Action”, allow reading “Issue & Event”, and tick the webhook for “issue”.' },
  { instruction: 'Add all of them as actions to your alert rules.' },
]);
const pingdom = urlPerHost('pingdom', 'Add an integration of type Webhook for each URL, and connect all of them to each check.');
const uptimeRobot = urlPerHost('uptimerobot', 'Add a webhook for each URL, and attach all of them to each monitor.', [
  { instruction: 'Have each send its default variables as POST parameters, for both up and down events.' },
]);
const datadog = urlPerHost('json', 'In the Webhooks integration, add a webhook for each URL.', [
  { instruction: 'Give each this payload.', label: 'Payload', text: DATADOG_PAYLOAD },
  { instruction: 'Mention all of them in each monitor’s message, as in @webhook-plainsong-1, and outside any conditional block.' },
]);
const healthchecks = urlPerHost(
  'json',
  'Add a Webhook integration for each URL. Use it for both down and up, with the method POST.',
  [
    { instruction: 'Give both requests this body.', label: 'Body', text: HEALTHCHECKS_BODY },
    { instruction: 'Healthchecks calls the URLs in turn, so a host that does not answer can delay an alert by 90 seconds.' },
  ],
  '?ok=up',
);
const json = urlPerHost('json', 'Have the program post to each URL. The copies are joined.', [
  { instruction: 'Send this when an alert fires, and the same with "state": "ok" when it is over.', label: 'Body', text: JSON_BODY },
]);
const github = urlPerHost(
  'github',
  'In the settings of the repository or its organization, add a webhook for each URL, and let it send all events.',
  [
    {
      instruction:
        'The room gets pull requests, issues and releases, and the pushes and failed runs of the default branch. For other branches, end each URL with ?branches=main,release/*',
    },
  ],
);

/** @param {Setup} setup @returns {Step[]} */
function gatus(setup) {
  const [direct, ...proxy] = singleUrl(setup, '', `/hooks/slack/${setup.key}`);
  const text = `alerting:
  slack:
    webhook-url: ${direct.text}`;
  const instruction = 'Put this into config.yaml. Give each endpoint an alert with “type: slack” and “send-on-resolved: true”.';
  return [{ instruction, label: 'Configuration', text }, ...proxy];
}

/** @param {Setup} setup @returns {Step[]} */
function zabbix(setup) {
  return [
    ...singleUrl(setup, 'Clone the media type PagerDuty. In its script, replace the URL of PagerDuty with this one.', '/v2/enqueue'),
    {
      instruction:
        'In the script’s list of severities, change that for Average from “warning” to “error”. Zabbix rates a dead host Average, and paging hours can hold a warning.',
    },
    { instruction: 'Enable the media type, and set the global macro {$ZABBIX.URL} to the address of your Zabbix.' },
    {
      instruction: 'Give a user this media type, with this in “Send to”, and notify that user of problems and recoveries.',
      label: 'Token',
      text: setup.key,
    },
    { instruction: 'If the media type has a parameter “token”, as before Zabbix 7.4, set that to the same.' },
  ];
}

/** @param {Setup} setup @returns {Step[]} */
function apprise({ hosts, key, purpose }) {
  const urls = hosts.map((host) => `${host.replace(/^http/, 'json')}/hooks/json/${key}`);
  const test = `apprise -t 'Backup failed' -b 'disk 3 is full' -n failure ${urls.map((url) => `'${url}'`).join(' ')}`;
  const paging = purpose === 'page' ? ' Every type but “success” pages, and a person must resolve the incident.' : '';
  return [
    { instruction: `Give Apprise all of these URLs. The copies are joined.${paging}`, label: 'URLs', text: urls.join('\n') },
    { instruction: 'To send a test, run this.', label: 'Test command', text: test },
  ];
}

/** @type {Kind['purposes']} */
const purposes = ['page', 'post'];

/** @type {Record<string, Kind>} */
export const HOOK_KINDS = {
  gatus: { label: 'Gatus', group: 'Monitors', name: 'gatus', purposes, write: gatus },
  healthchecks: { label: 'Healthchecks', group: 'Monitors', name: 'healthchecks', purposes, write: healthchecks, test: 'Test' },
  zabbix: { label: 'Zabbix', group: 'Monitors', name: 'zabbix', purposes: ['page'], write: zabbix, test: 'Test' },
  sns: { label: 'Amazon CloudWatch', group: 'Hosted services', name: 'cloudwatch', purposes, write: cloudWatch, test: 'Publish message' },
  azure: { label: 'Azure Monitor', group: 'Hosted services', name: 'azure', purposes, write: azure, test: 'Test' },
  datadog: { label: 'Datadog', group: 'Hosted services', name: 'datadog', purposes, write: datadog, test: 'Test Notifications' },
  github: { label: 'GitHub, Gitea or Forgejo', group: 'Hosted services', name: 'github', purposes: ['post'], write: github },
  google: {
    label: 'Google Cloud Monitoring',
    group: 'Hosted services',
    name: 'google-cloud',
    purposes,
    write: google,
    test: 'Test connection',
  },
  pingdom: { label: 'Pingdom', group: 'Hosted services', name: 'pingdom', purposes, write: pingdom, test: 'Test' },
  sentry: { label: 'Sentry', group: 'Hosted services', name: 'sentry', purposes, write: sentry, test: 'Send Test Notification' },
  uptimerobot: {
    label: 'UptimeRobot',
    group: 'Hosted services',
    name: 'uptimerobot',
    purposes,
    write: uptimeRobot,
    test: 'Test Notification',
  },
  apprise: { label: 'Apprise', group: 'Other programs', name: 'apprise', purposes, write: apprise, lacksRecovery: true },
  json: { label: 'JSON webhook', group: 'Other programs', name: 'monitor', purposes, write: json },
};
