// @ts-check
// The real programs of the previous release beside today's: its replicas, terminal client, IRC gateway and example bots.
// Holds: A new release can be installed on one replica at a time.
//
// Cause each new line and event in the last test, where the old clients see it. At a release, move it to `useReleasedFeatures`.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { promisify, stripVTControlCharacters } from 'node:util';

import { PASSWORD, startCluster } from '../browser/support/cluster.mjs';
import { Client } from './client.mjs';
import { freePort } from './cluster.mjs';
import { NtfyPhone, startNtfy } from './ntfy.mjs';
import { awaitLine, passTest } from './phone-team.mjs';
import { Pushover } from './pushover.mjs';
import { RELEASED, RELEASED_FOLDER } from './released.mjs';
import { WITHIN, until } from './wait.mjs';

/** @typedef {import('node:test').TestContext} TestContext */
/** @typedef {import('./cluster.mjs').Replica} Replica */
/** @typedef {Awaited<ReturnType<typeof startTeam>>} Team */

const TODAY = process.env.PLAINSONG ?? assert.fail('set PLAINSONG to the path of the program');
/** Replicas compare the digests of their states at this interval. */
const CHECKPOINT_ENTRIES = 64;

/** Starts three replicas of one program. In #ops, anna is on call with both kinds of phone. @param {TestContext} t @param {string} program */
async function startTeam(t, program) {
  const [ntfy, pushover] = await Promise.all([startNtfy({ 'visitor-request-limit-burst': 1000 }), new Pushover().listen()]);
  t.after(() => Promise.all([ntfy.stop(), pushover.close()]));
  const { cluster, addMember, end } = await startCluster(3, (cluster) => {
    writeFileSync(join(cluster.folder, 'token'), pushover.token, { mode: 0o600 });
    cluster.more = { oncall: { rooms: ['#ops', '#db'], ntfy: { url: ntfy.url }, pushover: { url: pushover.url, token_file: 'token' } } };
    for (const replica of cluster.replicas) replica.program = program;
  });
  t.after(end);
  const anna = await addMember('anna');
  (await addMember('bob')).close();
  const phone = new NtfyPhone(ntfy.url, (await anna.ok('contact|ntfy'))[1]);
  await anna.ok(`contact|pushover|${pushover.addUser()}`);
  await anna.ok('join|#db');
  await anna.ok('set|#ops|rotation|anna,bob');
  await anna.ok('set|#db|rotation|anna');
  anna.close();

  /** @param {string} request logs the new connection in */
  async function open(request, replica = cluster.replicas[0]) {
    const client = await Client.connect(replica.port);
    t.after(() => client.close());
    await client.ok(`${request}|${PASSWORD}`);
    return client;
  }
  /** Returns what a command prints, which must succeed. @param {string} program @param {string[]} args */
  const run = async (program, ...args) =>
    (await promisify(execFile)(program, ['--config', join(cluster.folder, 'config.yaml'), ...args], { timeout: WITHIN })).stdout;
  return { cluster, ntfy, pushover, phone, open, run };
}

/** Restarts a replica with a program, and lets it lead. @param {Team} team @param {Replica} replica @param {string} program */
async function install({ cluster, run }, replica, program) {
  await cluster.kill(replica, 'SIGTERM');
  replica.program = program;
  await cluster.start(replica);
  await cluster.awaitVoters();
  await until(`replica ${replica.id} leads`, () =>
    run(program, 'leader', '--to', `${replica.id}`).then(
      () => true,
      () => false,
    ),
  );
}

/** Triggers an incident, and waits until both of anna's phones ring. @param {Team} team @param {string} room */
async function ring({ open, phone, pushover }, room) {
  const anna = await open('login|anna');
  const text = `the disk of ${room} is full`;
  const [id] = await anna.ok(`trigger|${room}|||${text}`);
  await awaitLine(anna, `incidents|${id}|details`, /^incident_details.*accepted/);
  return { id, note: await phone.awaitNote(text), message: await pushover.awaitMessage(text) };
}

/**
 * Uses what the previous release stores, as a new account in a new room, and returns that account's connection.
 * @param {Team} team @param {string} name of both @param {string[]} members
 */
async function useReleasedFeatures({ open }, name, members) {
  const owner = await open(`create|${name}`);
  const room = `#${name}`;
  await owner.ok(`join|${room}`);
  for (const member of members) await owner.ok(`join|${room}|${member}`);
  for (const line of ['ticket', 'contact|ntfy', 'profile|name|Zoë', `notify|${room}|all`, `set|${room}|rotation|${name}`])
    await owner.ok(line);
  await owner.ok(`integration|${room}|create|page|monitor-${name}`);
  const [incident] = await owner.ok(`trigger|${room}|||the broker is down`);
  await awaitLine(owner, `history|${room}`, /page_result/);
  const { id: reply } = await owner.post(`reply|${incident}|do not restrat it`);
  const { id: typo } = await owner.send(room, 'wrong room');
  for (const line of [
    `edit|${reply}|do not restart it`,
    `react|${reply}|👍`,
    `pin|${reply}`,
    `broadcast|${incident}|it is back`,
    `unsend|${typo}`,
    `acknowledge|${incident}|30m`,
    `resolve|${incident}`,
    `heartbeat|${room}|backup|1h`,
    `override|${room}|${members[0]}||1h`,
    `maintenance|${room}|1h`,
    `set|${room}|topic|upgrades`,
    `unfollow|${incident}`,
    `follow|${incident}`,
    `skim|${room}|${reply}`,
    `seen|${reply}`,
    `swap|${room}|${name}|2090-01-01|2090-01-02|${members[0]}|2090-01-02|2090-01-03`,
    'absence|2090-02-01|2090-02-08',
    'schedule|key',
    `maintenance|${room}|2090-03-01|1h`,
    'device|label|Laptop',
    `unread|${room}|${reply}`,
    `typing|active|${room}`,
    `join|${room}-old`,
    `archive|${room}-old`,
    `unarchive|${room}-old`,
    `star|${room}`,
    `later|${reply}|1s`,
    'notify|@pager|all',
    'profile|status|1h|upgrading',
    `set|${room}|rotation|${name}|1d mon-fri|2027-01-04T09:00[UTC]`,
    `set|${room}|then|1|${members[0]}`,
    `set|${room}|callers|anyone`,
    `send|${room}|@oncall is it back?`,
  ])
    await owner.ok(line);
  const [swap] = (await owner.lines(`schedule|${room}|entries`)).filter((line) => line.includes('|swap|'));
  await owner.ok(`schedule|${room}|remove|${swap.split('|')[1]}`);
  const [flap] = await owner.ok(`trigger|${room}||link|the link flaps`);
  for (const line of [`escalate|${flap}|${name}`, `acknowledge|${flap}|1h|flaps`, `resolve|${flap}`]) await owner.ok(line);
  await awaitLine(owner, `history|${room}`, /@pager.*maintenance/is);
  await awaitLine(owner, 'history|@pager', /Reminder: /);
  return { owner, room, incident };
}

/** Checks that no replica has found its state to differ, and that both releases derive each state from its log. @param {Team} team */
async function checkStatesAgree({ cluster, open, run }) {
  const bob = await open('login|bob');
  for (let n = 0; n < 2 * CHECKPOINT_ENTRIES; n++) await bob.send('bob', `note ${n}`);
  const histories = [];
  for (const replica of cluster.replicas) {
    histories.push((await (await open('login|bob', replica)).lines('history|bob||1000')).filter((line) => line.startsWith('past|')));
    for (const program of [RELEASED, TODAY]) await run(program, 'verify', '--id', `${replica.id}`);
    assert.doesNotMatch(replica.log, /differ after entry|differs from that of a majority|panicked/);
  }
  assert.ok(histories[0].length >= 2 * CHECKPOINT_ENTRIES);
  assert.deepEqual(histories.slice(1), [histories[0], histories[0]]);
}

/** Collects what a program or a connection prints. @param {import('node:stream').Writable} input @param {import('node:stream').Readable[]} outputs */
function dialogue(input, ...outputs) {
  let text = '';
  let askedAt = 0;
  for (const output of outputs)
    output
      .setEncoding('utf8')
      .on('data', (more) => (text += more))
      .on('error', () => {});
  const shown = () => stripVTControlCharacters(text.slice(askedAt));
  /** @param {RegExp} pattern */
  const shows = (pattern) => until(`${pattern}`, () => pattern.test(shown())).catch(() => assert.fail(`${pattern} is not in:\n${shown()}`));
  /** Sends a line, and waits for the answer. Earlier output no longer counts as shown. @param {string} line @param {RegExp} answer */
  function ask(line, answer) {
    askedAt = text.length;
    input.write(line);
    return shows(answer);
  }
  return { shown, shows, ask, everything: () => stripVTControlCharacters(text) };
}

/** Starts a program that finds the previous release on its path. @param {TestContext} t @param {Team} team @param {string[]} command */
function startReleased(t, { cluster }, ...command) {
  const env = {
    PATH: `${RELEASED_FOLDER}:${process.env.PATH}`,
    HOME: cluster.folder,
    TMPDIR: cluster.folder,
    TERM: 'xterm',
    PLAINSONG_PASSWORD: PASSWORD,
  };
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], { cwd: cluster.folder, env, detached: true });
  t.after(() => child.exitCode === null && child.pid && process.kill(-child.pid, 'SIGKILL'));
  return dialogue(child.stdin, child.stdout, child.stderr);
}

describe('the previous release', { concurrency: 2 }, () => {
  it('is upgraded while phones ring, and its pages are acknowledged afterwards', async (t) => {
    const team = await startTeam(t, RELEASED);
    await passTest(await team.open('login|anna'), team.phone);
    const [first, second] = [await ring(team, '#ops'), await ring(team, '#db')];
    for (const replica of team.cluster.replicas) {
      await install(team, replica, TODAY);
      const { owner, room } = await useReleasedFeatures(team, `team${replica.id}`, ['bob']);
      assert.equal((await owner.ok('activity'))[2], 'ready');
      // The new rule waits for the last replica.
      await owner.ok(`join|${room}-help`);
      const isLinked = async () => {
        const { id } = await owner.send(`${room}-help`, '@oncall-db hello');
        return (await owner.ok(`mentions|${id}`))[0] === '0';
      };
      if (replica.id === 3) await until('the person on call gets a link', isLinked);
      else assert.equal(await isLinked(), false);
      if (replica.id === 1) for (const line of [`end|${room}`, 'delete']) await owner.ok(line);
      if (replica.id === 2) await checkStatesAgree(team);
    }
    assert.deepEqual([first.message.isCancelled, second.message.isCancelled, team.phone.pages.length], [false, false, 3]);
    const anna = await team.open('login|anna');
    await until("ntfy's server is logged", async () => /phone\|server/.test(await team.run(TODAY, 'log', '--id', '1')));
    await awaitLine(anna, 'contact|#db', /^reach\|anna\|ntfy,pushover\|ntfy$/);
    await team.phone.tap(first.note);
    second.message.acknowledgedBy = second.message.fields.user;
    for (const { id } of [first, second]) await awaitLine(anna, `incidents|${id}|details`, /^incident\|.*acknowledged\|anna/);
    await until('the ringing stops', () => first.message.isCancelled);
    // The tap on a real page counts as a test of that phone.
    await awaitLine(anna, 'contact|#db', /^reach\|anna\|ntfy,pushover\|ntfy,pushover$/);
    assert.deepEqual(team.pushover.faults, []);
  });

  it('is installed again, and continues with what the new build has written', async (t) => {
    const team = await startTeam(t, RELEASED);
    // With all replicas upgraded, a cluster that pages would enable a new format, if this build has one.
    const upgraded = team.cluster.replicas.slice(1);
    for (const replica of upgraded) await install(team, replica, TODAY);
    const { incident } = await useReleasedFeatures(team, 'during', ['anna']);
    const page = await ring(team, '#ops');
    for (const replica of upgraded) await install(team, replica, RELEASED);
    await team.phone.tap(page.note);
    const anna = await team.open('login|anna');
    await awaitLine(anna, `incidents|${page.id}|details`, /^incident\|.*acknowledged\|anna/);
    await until('the ringing stops', () => page.message.isCancelled);
    await awaitLine(anna, `thread|${incident}`, /^past\|.*do not restart it$/);
    await useReleasedFeatures(team, 'after', ['bob']);
    await checkStatesAgree(team);
  });

  it("has clients that understand today's replicas", async (t) => {
    const team = await startTeam(t, TODAY);
    (await team.open('create|oracle')).close();
    const port = await freePort();
    startReleased(t, team, 'plainsong', 'irc', '--listen', `127.0.0.1:${port}`);
    startReleased(t, team, 'bot.sh', '#ops');
    startReleased(t, team, 'answering_bot', 'echo', `127.0.0.1:${team.cluster.replicas[0].port}`, '#ops');
    const terminal = startReleased(
      t,
      team,
      'script',
      '--quiet',
      '--command',
      'stty cols 200 rows 50; exec plainsong client --login anna',
      '/dev/null',
    );
    const socket = await until('the gateway listens', () => {
      const attempt = connect(port, '127.0.0.1');
      return once(attempt, 'connect').then(
        () => attempt,
        () => undefined,
      );
    });
    t.after(() => socket.destroy());
    const irc = dialogue(socket, socket);
    await irc.ask(
      `CAP REQ :message-tags batch draft/chathistory\r\nPASS :bob:${PASSWORD}\r\nNICK bob\r\nUSER bob 0 * :bob\r\nCAP END\r\n`,
      /JOIN :?#ops/,
    );
    await terminal.shows(/anna/);
    const watcher = await team.open('login|anna');
    for (const bot of [/^member\|echo\|/, /^member\|oracle\|/]) await awaitLine(watcher, 'members|#ops', bot);

    const { owner, room, incident } = await useReleasedFeatures(team, 'zoe', ['anna', 'bob', 'echo', 'oracle']);
    writeFileSync(join(team.cluster.folder, 'load.txt'), '0.5');
    writeFileSync(join(team.cluster.folder, 'password'), PASSWORD, { mode: 0o600 });
    await team.run(
      TODAY,
      'send',
      '--as',
      'zoe',
      '--password-file',
      join(team.cluster.folder, 'password'),
      '--file',
      join(team.cluster.folder, 'load.txt'),
      room,
      'see here',
    );
    await owner.send(room, '@echo all clear');
    await owner.send(room, 'load');
    await irc.shows(/:echo!\S+ PRIVMSG #zoe :zoe, you said: @echo all clear/);
    await irc.shows(/:oracle!\S+ PRIVMSG #zoe :.*load average/);

    await irc.ask(`CHATHISTORY LATEST ${room} * 50\r\n`, /BATCH :?-/);
    assert.match(irc.shown(), new RegExp(`reply=${incident}\\b.* PRIVMSG #zoe :do not restart it`));
    assert.match(irc.shown(), /:see here http:\S+\/files\/\d+/);
    assert.equal(irc.shown().match(/you said/g)?.length, 1);
    await terminal.ask(`/to ${room}\r`, /you said: @echo all clear/);
    await terminal.ask(`/thread ${incident}\r`, /the broker is down.*do not restart it/s);

    await terminal.ask('/to #ops\r', /is now on call/);
    await irc.ask('PAGE #ops :the site is down\r\n', /incident \d+ paged anna/);
    const [, id] = irc.shown().match(/incident (\d+) paged anna/) ?? [];
    await terminal.shows(/the site is down/);
    await terminal.ask(`/ack ${id}\r`, /acknowledged/i);
    await irc.shows(new RegExp(`anna acknowledged incident ${id}`));
    await irc.ask('INCIDENTS #ops\r\n', /the site is down/);
    socket.write(`RESOLVE ${id}\r\n`);
    await terminal.shows(/bob resolved/);

    // A retry has a result, but no step. In #ops, the page would first wait for the bundling pause.
    await terminal.ask('/to #db\r', /anna to #db/);
    await watcher.ok('contact|remove|pushover');
    await team.ntfy.kill();
    await terminal.ask('/page the queue is full\r', /the page to you failed/);
    await team.ntfy.startAgain();
    await terminal.shows(/the page to you was accepted/);

    const [flap] = await watcher.ok('trigger|#db||link|the link flaps');
    await watcher.ok(`acknowledge|${flap}|1h|flaps`);
    await watcher.ok('resolve|#db|link');
    const [next] = await watcher.ok('trigger|#db||link|the link flaps');
    await terminal.shows(new RegExp(`you acknowledged incident ${next}`));
    await watcher.ok(`escalate|${next}|anna`);
    await terminal.shows(new RegExp(`you escalated incident ${next}`));

    await terminal.ask('/to #ops\r', /anna to #ops/);
    await watcher.ok('swap|#ops|anna|2090-01-01|2090-01-02|bob|2090-01-02|2090-01-03');
    await watcher.ok('absence|2090-02-01|2090-02-08');
    for (const client of [terminal, irc]) await client.shows(/swapped shifts of anna and bob.*is absent/s);

    // The bot follows the thread in which it was named, but must answer no further reply.
    await terminal.ask(`/to ${room}\r`, /anna to #zoe/);
    const { id: question } = await owner.send(room, '@echo @anna @bob who is there?');
    const { id: reply } = await owner.post(`broadcast|${question}|nobody`);
    for (const line of [`skim|${room}|${reply}`, `seen|${reply}`, `read|${room}|${reply}`]) await watcher.ok(line);
    await owner.send(room, '@echo goodbye');
    for (const client of [terminal, irc]) await client.shows(/nobody.*you said: @echo goodbye/s);

    await owner.ok('join|#help');
    await owner.send('#help', '@oncall-db is the queue full?');
    await terminal.shows(/@pager.*zoe mentioned you as @oncall-db in #help/);
    (await team.open('create|oncall')).close();
    await terminal.ask('@oncall help\r', /@oncall alerted no one/);
    assert.doesNotMatch(irc.everything(), /you said: nobody/);
    assert.doesNotMatch(terminal.everything(), /\w\|[#\w]+\|/, 'the terminal shows a line that it does not understand');
  });
});
