// @ts-check
// Runs The Lounge, and uses it as its web page does: fills in the form for a new network with the settings of docs/using/irc.md.
//
//     node lounge.mjs HOME WEB_PORT IRC_PORT ACCOUNT PASSWORD
//
// Each line of the input is typed into #ops. What the page would show is appended to HOME/shown.log.

import { appendFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';

const require = createRequire(import.meta.url);
const [home, webPort, ircPort, account, password] = process.argv.slice(2);

// Without this, The Lounge asks the internet for a newer release.
require('thelounge/dist/server/plugins/changelog.js').default.checkForUpdates = () => {};
process.env.THELOUNGE_HOME = home;
const settings = ['public=true', 'host=127.0.0.1', `port=${webPort}`, 'prefetch=false'];
process.argv.splice(2, Infinity, 'start', ...settings.flatMap((setting) => ['-c', setting]));
require('thelounge/index.js');

const page = require('socket.io-client').io(`http://127.0.0.1:${webPort}`, { reconnectionDelay: 100, transports: ['websocket'] });
let room = 0;

page.on('init', () => {
  const server = { name: 'team', host: '127.0.0.1', port: ircPort, tls: false };
  const user = { nick: account, username: account, realname: account, join: '#ops' };
  page.emit('network:new', { ...server, ...user, sasl: 'plain', saslAccount: account, saslPassword: password });
});

/** @typedef {{type: string, from?: {nick?: string}, text?: string, reason?: string}} Shown */
page.on('msg', (/** @type {{chan: number, msg: Shown}} */ { chan, msg }) => {
  if (msg.type === 'join') room = chan;
  appendFileSync(`${home}/shown.log`, `${msg.type}|${msg.from?.nick ?? ''}|${msg.text || msg.reason || ''}\n`);
});

createInterface({ input: process.stdin }).on('line', (text) => page.emit('input', { target: room, text }));
