// @ts-check
// A bot that logs in as The Lounge does, and answers `ping` with a reply and a reaction. Its argument is the port.

import { createRequire } from 'node:module';

const { Client } = createRequire(import.meta.url)('irc-framework');

const bot = new Client();
bot.on('registered', () => bot.join('#ops'));
bot.on('privmsg', (/** @type {{target: string, message: string, tags: Record<string, string>}} */ heard) => {
  if (heard.message !== 'ping') return;
  bot.say(heard.target, 'pong', { '+draft/reply': heard.tags.msgid });
  bot.tagmsg(heard.target, { '+draft/reply': heard.tags.msgid, '+draft/react': '👀' });
});
bot.connect({
  host: '127.0.0.1',
  port: Number(process.argv[2]),
  nick: 'lounge',
  password: 'a secret',
  account: { account: 'lounge', password: 'a secret' },
  auto_reconnect: false,
});
