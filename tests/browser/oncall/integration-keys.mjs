// @ts-check
// Integration keys against real replicas, without a browser: where each kind works, and what becomes of it.

import assert from 'node:assert/strict';
import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, readdirSync, rmSync } from 'node:fs';
import { get } from 'node:http';
import net from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import tls from 'node:tls';

import { authority } from '../../push/certificates.mjs';
import { Client } from '../../push/client.mjs';
import { command, freePort } from '../../push/cluster.mjs';
import { WITHIN, until } from '../../push/wait.mjs';
import { PASSWORD, startCluster } from '../support/cluster.mjs';

const PURPOSES = ['page', 'post', 'calendar'];

/**
 * Starts a cluster in which ann owns `#ops`.
 * @param {import('node:test').TestContext} t @param {number} size @param {Parameters<typeof startCluster>[1]} [prepare]
 */
async function start(t, size, prepare) {
  const { cluster, addMember, end } = await startCluster(size, prepare);
  t.after(end);
  const ann = await addMember('ann');
  const { port, web } = cluster.replicas[size - 1];

  /** @param {string} purpose @param {string} name */
  async function create(purpose, name, room = '#ops', owner = ann) {
    const [id, key] = await owner.ok(`integration|${room}|create|${purpose}|${name}`);
    assert.match(key, /^[\da-f]{32}$/);
    return { id, key };
  }

  /** Sends a `POST`, or a `GET` if there is no body. @param {string} path @param {string} [body] @param {Record<string, string>} [headers] */
  async function http(path, body, headers) {
    const response = await fetch(`http://127.0.0.1:${web}${path}`, {
      method: body ? 'POST' : 'GET',
      body,
      headers,
      signal: AbortSignal.timeout(WITHIN),
    });
    return { status: response.status, text: await response.text() };
  }

  /** @param {string} name */
  async function logIn(name, secret = PASSWORD) {
    const client = await Client.connect(port);
    t.after(() => client.close());
    await client.ok(`login|${name}|${secret}`);
    return client;
  }
  return { cluster, addMember, ann, create, http, logIn };
}

/** Returns the fields of the reply's lines that begin with `word`. @param {Client} client @param {string} request @param {string} word */
const rows = async (client, request, word) =>
  (await client.lines(request)).map((line) => line.split('|')).filter(([first]) => first === word);
/** @param {Client} client */
const messages = async (client) => (await rows(client, 'history|#ops||1000', 'past')).map(([, , from, , , text]) => `${from}: ${text}`);
/** @param {Client} client @param {string} text */
const awaitNotice = (client, text) =>
  until(text, async () => (await messages(client)).some((line) => line.startsWith('@pager: ') && line.includes(text)));
/** @param {string} key @param {string} action */
const event = (key, action, summary = 'disk') =>
  JSON.stringify({ routing_key: key, event_action: action, dedup_key: 'db1', payload: { summary } });
/** @param {string} name @param {string} secret */
const basic = (name, secret) => ({ authorization: `Basic ${btoa(`${name}:${secret}`)}` });

test('each kind of key works at the routes of its purpose in its room, and nowhere else', async (t) => {
  const { ann, create, http } = await start(t, 3);
  await ann.ok('join|#dev');
  const file = (await http('/rooms/ops?file=a.txt', 'confidential', basic('ann', PASSWORD))).text.split('|')[3];
  // All keys have one name, so only the key itself can decide.
  /** @type {Record<string, string>} */
  const keys = { unknown: 'a'.repeat(32) };
  for (const purpose of PURPOSES) {
    keys[purpose] = (await create(purpose, 'bot')).key;
    await create(purpose, 'bot', '#dev');
    const revoked = await create(purpose, 'bot');
    await ann.ok(`integration|#ops|revoke|${revoked.id}`);
    keys[`revoked ${purpose}`] = revoked.key;
  }
  const alert = JSON.stringify({ groupKey: 'g', status: 'firing', alerts: [{ status: 'firing', labels: { alertname: 'Down' } }] });
  /** The statuses for a page, a post and a calendar key, then the path and the body. @type {[number[], string, string?][]} */
  const routes = [
    [[202, 403, 403], '/v2/enqueue', event('KEY', 'trigger')],
    [[202, 403, 403], '/v2/enqueue', event('KEY', 'acknowledge')],
    [[202, 403, 403], '/v2/enqueue', event('KEY', 'resolve')],
    [[200, 403, 403], '/ping/KEY/backup/start'],
    [[200, 403, 403], '/ping/KEY/backup/fail', 'no space'],
    [[200, 403, 403], '/ping/KEY/backup'],
    [[200, 403, 403], '/rooms/ops/incidents?key=KEY', 'a long text\n'.repeat(1500)],
    [[200, 403, 403], '/rooms/ops/incidents?alertmanager&key=KEY', alert],
    [[200, 403, 403], '/rooms/ops/incidents?alertmanager&key=KEY', alert.replaceAll('firing', 'resolved')],
    [[200, 200, 403], '/hooks/json/KEY', '{"alert_uid":1,"title":"disk"}'],
    [[200, 200, 403], '/hooks/json/KEY', '{"alert_uid":1,"state":"ok"}'],
    [[200, 200, 403], '/hooks/slack/KEY', '{"text":"hello"}'],
    [[200, 400, 403], '/hooks/sns/KEY', 'unreadable'],
    [[403, 400, 403], '/hooks/github/KEY', 'unreadable'],
    [[403, 200, 403], '/rooms/ops?key=KEY', 'hello'],
    [[403, 200, 403], '/rooms/ops?slack&key=KEY', '{"text":"hello"}'],
    [[403, 200, 403], '/rooms/ops?alertmanager&key=KEY', alert],
    [[403, 200, 403], '/rooms/ops?file=b.txt&key=KEY', 'hello'],
    [[403, 403, 200], '/rooms/ops/oncall.ics?key=KEY'],
    [[403, 403, 403], '/rooms/dev?key=KEY', 'hello'],
    [[403, 403, 403], '/rooms/dev?file=b.txt&key=KEY', 'hello'],
    [[403, 403, 403], '/rooms/dev/incidents?key=KEY', 'hello'],
    [[403, 403, 403], '/rooms/dev/oncall.ics?key=KEY'],
    [[403, 403, 403], '/rooms/missing?key=KEY', 'hello'],
    [[403, 403, 403], '/users/ann?key=KEY', 'hello'],
    [[403, 403, 403], '/users/ann?file=b.txt&key=KEY', 'hello'],
    [[401, 401, 401], `/files/${file}?key=KEY`],
    [[401, 401, 401], '/rooms/ops?as=bot&ticket=KEY', 'hello'],
    [[401, 401, 401], '/rooms/ops?as=bot&ticket=ticket-KEY', 'hello'],
    [[401, 401, 401], '/ping/ops:bot:KEY/backup'],
  ];
  for (const [kind, key] of Object.entries(keys)) {
    for (const [statuses, path, body] of routes) {
      const responses = [await http(path.replace('KEY', key), body?.replace('KEY', key))];
      if (path.endsWith('key=KEY')) responses.push(await http(path.replace('key=KEY', ''), body, { authorization: `Bearer ${key}` }));
      for (const { status, text } of responses) {
        assert.equal(status, statuses[PURPOSES.indexOf(kind)] ?? 401, `${kind} key at ${path}: ${text}`);
        assert.ok(!text.includes(key) && !text.includes('confidential'), text);
      }
    }
  }
  for (const purpose of PURPOSES) assert.equal((await http('/rooms/ops', 'hello', basic('bot', keys[purpose]))).status, 401);
  assert.deepEqual(
    (await rows(ann, 'history|#dev', 'past')).filter(([, , from]) => from !== '@pager'),
    [],
  );
});

/** Writes `text`, and returns what comes until that matches `end`, or the connection ends. @param {net.Socket} socket @param {string} text @param {RegExp} end */
async function converse(socket, text, end) {
  socket.setTimeout(WITHIN, () => socket.destroy(new Error('no answer'))).write(text);
  let answer = '';
  for await (const bytes of socket) if (end.test((answer += bytes))) break;
  return answer;
}

/** Does the same with a WebSocket, whose lines are short. @param {string} url @param {string} text @param {RegExp} end */
async function converseByWebSocket(url, text, end) {
  const headers = {
    connection: 'upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': btoa('0123456789abcdef'),
  };
  const [, socket] = await once(get(url, { headers }), 'upgrade', { signal: AbortSignal.timeout(WITHIN) });
  // These are text frames whose mask is all zeros.
  for (const line of text.trim().split('\n')) socket.write(Buffer.from([0x81, 0x80 + line.length, 0, 0, 0, 0, ...Buffer.from(line)]));
  return converse(socket, '', end);
}

/** Checks that a key opens nothing in the line protocol. @param {string} purpose @param {string} key @param {(text: string, end: RegExp) => Promise<string>} send */
async function assertNoLogin(purpose, key, send) {
  const answer = await send(`login|${purpose}|${key}\nlogin|${purpose}\nkey|${purpose}|#ops|${key}\nhistory|#ops\nquit\n`, /ok\|quit/);
  assert.deepEqual(answer.match(/(ok|err|retry)\|\w+/g), [
    'err|WRONG_PASSWORD',
    'err|WRONG_PASSWORD',
    'err|BAD_REQUEST',
    'err|NOT_LOGGED_IN',
    'ok|quit',
  ]);
}

test('no key logs in at the plain port or by WebSocket', async (t) => {
  const { cluster, create } = await start(t, 1);
  const [{ port, web }] = cluster.replicas;
  for (const purpose of PURPOSES) {
    const { key } = await create(purpose, purpose);
    await assertNoLogin(purpose, key, (text, end) => converse(net.connect(port, '127.0.0.1'), text, end));
    await assertNoLogin(purpose, key, (text, end) => converseByWebSocket(`http://127.0.0.1:${web}/lines?key=${key}`, text, end));
  }
});

test('no key works at the ports for TLS, IRC and redirects, and IRC shows what a key posts', async (t) => {
  const ports = { tls_port: await freePort(), irc_port: await freePort(), http_port: await freePort() };
  const { cluster, ann, create } = await start(t, 1, async (planned) => {
    const { file, issue } = await authority(planned.folder, 'ca');
    await issue('IP:127.0.0.1');
    const [{ port, internal, web }] = planned.replicas;
    const replicas = [{ id: 1, host: '127.0.0.1', port, internal_port: internal, web_port: web, ...ports }];
    planned.more = { replicas, tls: { cert: join(planned.folder, 'ca-1.pem'), key: join(planned.folder, 'ca-1.key'), ca: file } };
  });
  const secure = (/** @type {number} */ port) => tls.connect({ port, host: '127.0.0.1', ca: readFileSync(join(cluster.folder, 'ca.pem')) });
  const post = (/** @type {string} */ key) => `POST /rooms/ops?key=${key} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 5\r\n\r\nhello`;
  for (const purpose of PURPOSES) {
    const { key } = await create(purpose, purpose);
    await assertNoLogin(purpose, key, (text, end) => converse(secure(ports.tls_port), text, end));
    assert.match(await converse(secure(ports.irc_port), `PASS ${key}\r\nNICK ${purpose}\r\nUSER x 0 * :x\r\n`, / (001|464) /), / 464 /);
    assert.match(await converse(net.connect(ports.http_port, '127.0.0.1'), post(key), /\r\n/), /^HTTP\/1.1 [34]/);
  }
  assert.deepEqual(
    (await rows(ann, 'integration|#ops', 'integration')).map((fields) => fields[6]),
    ['-', '-', '-'],
  );

  const irc = secure(ports.irc_port);
  let heard = '';
  irc.on('data', (bytes) => (heard += bytes)).write(`PASS :${PASSWORD}\r\nNICK ann\r\nUSER x 0 * :x\r\n`);
  await until('ann is in the channel', () => heard.includes(' 366 '));
  assert.match(await converse(secure(cluster.replicas[0].web), post((await create('post', 'ci')).key), /\r\n/), /^HTTP\/1.1 200/);
  await until('the message arrives', () => /^:ci!\S+ PRIVMSG #ops :.*hello/m.test(heard));
  irc.destroy();
});

test('the owner and admins in the room manage keys, and a repeat creates no second one', async (t) => {
  const { cluster, addMember, ann, create, http, logIn } = await start(t, 1);
  const bob = await addMember('bob');
  const { id, key } = await create('post', 'ci');
  await awaitNotice(bob, `ann has created the post key ${id} for ci.`);
  const requests = ['integration|#ops', 'integration|#ops|create|page|x', `integration|#ops|revoke|${id}`];
  for (const request of requests) await bob.refused('FORBIDDEN', request);
  await bob.ok('join|#own');
  await bob.refused('BAD_REQUEST', `integration|#own|revoke|${id}`);
  await cluster.run('account', 'admin', 'bob');
  await bob.ok('leave|#ops');
  for (const request of requests) await bob.refused('NOT_A_MEMBER', request);
  await bob.ok('join|#ops');
  for (const request of requests) await bob.ok(request);
  await awaitNotice(ann, `bob has revoked the post key ${id} of ci.`);
  assert.equal((await http(`/rooms/ops?key=${key}`, 'hello')).status, 401);

  await (await logIn('ann', (await ann.ok('ticket'))[0])).refused('FORBIDDEN', requests[1]);
  const twice = `login|ann|${PASSWORD}\n${'@k|integration|#ops|create|post|once\n'.repeat(2)}quit\n`;
  const answer = await converse(net.connect(cluster.replicas[0].port, '127.0.0.1'), twice, /ok\|quit/);
  const [, first] = answer.match(/@k\|ok\|integration\|\d+\|(\w+)\n.*@k\|err\|KEY_REUSED\|/s) ?? assert.fail(answer);
  assert.equal((await http(`/rooms/ops?key=${first}`, 'hello')).status, 200);
  assert.deepEqual(
    (await rows(ann, 'integration|#ops', 'integration')).map((fields) => fields.slice(2, 5).join()),
    ['page,x,bob', 'post,once,ann'],
  );
});

test('a key outlives its creator, and its replacement takes over its incidents', async (t) => {
  const { cluster, addMember, ann, create, http } = await start(t, 1, (planned) => (planned.more = { oncall: { min_seconds: 1 } }));
  const bob = await addMember('bob');
  const old = await create('page', 'monitor');
  await ann.ok('delete');
  await http('/v2/enqueue', event(old.key, 'trigger'));
  await bob.ok(`integration|#ops|revoke|${old.id}`);
  const { key } = await create('page', 'monitor', '#ops', bob);
  await http('/v2/enqueue', event(key, 'trigger', 'worse'));
  assert.deepEqual(
    (await messages(bob)).filter((line) => !line.startsWith('@')),
    ['monitor: disk', 'monitor: worse'],
  );
  assert.deepEqual(await bob.ok('incidents|#ops'), ['1']);
  await http('/v2/enqueue', event(key, 'resolve'));
  assert.deepEqual(await bob.ok('incidents|#ops'), ['0']);
  await http(`/ping/${key}/backup?timeout=1s`);
  await until('the job is missed', async () => (await messages(bob)).includes('monitor: heartbeat backup missed'));

  const refused = await command(join(cluster.folder, 'config.yaml'), ['account', 'password', 'monitor', '--ticket']);
  assert.ok(refused.code && refused.text.includes('monitor is an integration'), refused.text);
  const ping = async () => (await http(`/ping/${key}/backup?timeout=1h`)).status;
  await cluster.run('account', 'suspend', 'monitor');
  assert.equal(await ping(), 403);
  await awaitNotice(bob, 'monitor is suspended, so its keys are refused.');
  await cluster.run('account', 'resume', 'monitor');
  assert.equal(await ping(), 200);
  await cluster.run('account', 'close', 'monitor', '--erase', '--yes');
  assert.equal(await ping(), 401);
  await awaitNotice(bob, 'monitor was deleted, so its keys are revoked.');
  assert.deepEqual(
    (await messages(bob)).filter((line) => !line.startsWith('@')),
    [],
  );
});

test('keys of one name in two rooms share nothing, and end with their room', async (t) => {
  const { addMember, ann, create, http } = await start(t, 1, (planned) => (planned.more = { limits: { requests_per_second: 5 } }));
  const bob = await addMember('bob');
  await bob.ok('join|#dev');
  await http('/v2/enqueue', event((await create('page', 'bot')).key, 'trigger'));
  await http('/v2/enqueue', event((await create('page', 'bot', '#dev', bob)).key, 'resolve'));
  assert.deepEqual(await ann.ok('incidents|#ops'), ['1']);

  const ours = `/rooms/ops?key=${(await create('post', 'bot')).key}`;
  const neighbours = `/rooms/ops?key=${(await create('post', 'ci')).key}`;
  const theirs = `/rooms/dev?key=${(await create('post', 'bot', '#dev', bob)).key}`;
  const headers = { 'idempotency-key': randomUUID() };
  for (const path of [theirs, neighbours, ours, ours]) assert.equal((await http(path, 'once', headers)).status, 200);
  assert.deepEqual(
    (await messages(ann)).filter((line) => line.endsWith('once')),
    ['ci: once', 'bot: once'],
  );

  const flood = Promise.all(Array.from({ length: 50 }, () => http(theirs, 'flood')));
  assert.equal((await http(ours, 'calm')).status, 200);
  assert.ok((await flood).some(({ status }) => status === 429));
  await bob.ok('end|#dev');
  await bob.ok('join|#dev');
  assert.deepEqual([(await http(theirs, 'late')).status, (await http(ours, 'still')).status], [401, 200]);
});

test('a key is stored and printed nowhere, logs one use, and survives a restore and forgetting', async (t) => {
  const { cluster, create, http, logIn } = await start(t, 1, (planned) => (planned.env = { RUST_LOG: 'debug' }));
  const [replica] = cluster.replicas;
  const { id, key } = await create('post', 'ci');
  const post = async (secret = key) => (await http(`/rooms/ops?key=${secret}`, 'hello')).status;
  assert.deepEqual([await post(), await post(), await post()], [200, 200, 200]);
  const log = await cluster.run('log', '-i', '1');
  assert.equal(log.split(`|#ops|used|${id}`).length - 1, 1);
  const printed = [log, replica.log, await cluster.run('report'), await cluster.run('export', '-i', '1', '--room', '#ops')].join();
  assert.ok(!printed.includes(key) && !printed.includes(createHash('sha256').update(key).digest('hex')));
  const backup = join(cluster.folder, 'backup');
  await cluster.run('backup', '-i', '1', '--to', backup);
  await cluster.kill(replica);
  for (const entry of readdirSync(cluster.folder, { recursive: true, withFileTypes: true })) {
    assert.ok(!entry.isFile() || !readFileSync(join(entry.parentPath, entry.name)).includes(key), entry.name);
  }

  rmSync(join(cluster.folder, 'data'), { recursive: true });
  await cluster.run('restore', '--from', backup, '-i', '1');
  assert.match(await cluster.run('recover', '--force', '--yes', '-i', '1'), /integration keys/);
  cluster.more = { accounts: { signup: 'closed' } };
  await cluster.start(replica);
  assert.equal(await post(), 200);
  assert.equal(await post((await create('post', 'newcomer', '#ops', await logIn('ann'))).key), 200);
  await cluster.run('forget', '--yes');
  await until('the key works after the rewrite', async () => (await post().catch(() => 0)) === 200);
  await cluster.run('verify', '-i', '1');
});
