// @ts-check
// Pages to phones: real replicas, a real ntfy server, and a mock of Pushover. Each test has its own.
// Holds: A tap on a phone acknowledges only what its page listed or counted, and at most once, even if the leader has changed.

import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';

import { PASSWORD } from '../browser/support/cluster.mjs';
import { Client } from './client.mjs';
import { command, freePort } from './cluster.mjs';
import { awaitLine, closedNtfy, passTest, startTeam } from './phone-team.mjs';
import { newKey } from './pushover.mjs';
import { until } from './wait.mjs';

describe('pages to phones', { concurrency: 3 }, () => {
  it('a forged tap changes nothing, and a real one counts once, also for the next leader', async (t) => {
    const { anna, cluster, leader, addTopic, page, reaches, shows } = await startTeam(t, { replicas: 3 });
    const phone = await addTopic(anna);
    const id = await page('', 'disk "3" is full\u2028größe');
    const note = await phone.awaitNote('disk "3" is full\ngröße');
    assert.deepEqual([note.title, note.priority, note.click], ['disk "3" is full', 5, undefined]);
    const [, link] = note.actions ?? [];
    assert.deepEqual([link.action, link.clear, link.url.endsWith(`/#ops/${id}`)], ['view', false, true]);
    const later = await page('', 'not in that page');
    for (const [from, to] of /** @type {[RegExp, string][]} */ ([
      [/\d+~/, `${later}~`],
      [/~.*/, `~${'0'.repeat(32)}`],
      [/.*/, '|'.repeat(4000)],
    ])) {
      await phone.tap(note, (body) => body.replace(from, to));
    }
    await passTest(anna, phone);
    assert.ok(await shows(id, /triggered/));
    await phone.tap(note);
    await reaches(id, /acknowledged\|anna/);
    await anna.ok(`escalate|${id}`);
    await phone.tap(note);
    await cluster.kill(leader);
    await until('the next leader has read the tap', async () => {
      const log = await cluster.run('log', '--id', `${(leader.id % 3) + 1}`);
      return log.split(`acknowledged|${note.actions?.[0].body.split('~')[0]}`).length > 2;
    });
    await passTest(anna, phone);
    assert.deepEqual([await shows(id, /triggered/), await shows(later, /triggered/)], [true, true]);
  });

  it('the next leader polls a receipt, and cancels a page whose receipt never arrived', async (t) => {
    const { anna, cluster, leader, pushover, add, page, reaches } = await startTeam(t, { replicas: 3 });
    await anna.ok(`contact|pushover|${pushover.addUser()}`);
    await (await add('bob')).ok(`contact|pushover|${pushover.addUser('hang')}`);
    const id = await page('anna', `first ${'😀'.repeat(1500)}`);
    await reaches(id, /accepted/);
    const lost = await page('bob', 'second');
    const [first, second] = [await pushover.awaitMessage('first'), await pushover.awaitMessage('second')];
    await cluster.kill(leader);
    await anna.ok(`acknowledge|${lost}`);
    await until('the ringing stops', () => second.isCancelled);
    await until('it is polled', () => first.polls.length);
    assert.equal(first.isCancelled, false);
    first.acknowledgedBy = first.fields.user;
    await reaches(id, /acknowledged\|anna/);
  });

  it('a refusal by Pushover is named and never repeated, and a server error is tried elsewhere', async (t) => {
    const { anna, cluster, leader, pushover, add, page, reaches } = await startTeam(t, { replicas: 3 });
    await anna.ok(`contact|pushover|${newKey()}`);
    await (await add('bob')).ok(`contact|pushover|${pushover.addUser([429, {}])}`);
    await (await add('cy')).ok(`contact|pushover|${pushover.addUser([500, {}])}`);
    await add('dan');
    await reaches(await page('', 'a'), /failed\|the Pushover user key is invalid/);
    await awaitLine(anna, 'status', /the last page in #ops failed.*user key is invalid/);
    await reaches(await page('bob', 'b'), /failed\|the Pushover message quota is exhausted/);
    await reaches(await page('dan', 'd'), /unreachable\|no phone is set up/);
    assert.doesNotMatch(leader.log, /asking replica/);
    await reaches(await page('cy', 'c'), /accepted/);
    assert.match(leader.log, /asking replica/);

    const file = join(cluster.folder, 'pushover-token');
    writeFileSync(file, newKey());
    assert.equal((await anna.ok('contact|test|pushover'))[3], "the operator's Pushover token is missing or invalid");
    rmSync(file);
    await awaitLine(anna, 'status', new RegExp(`replica ${leader.id} cannot read a token`));
    assert.match(await cluster.run('check-config'), /warning: `oncall.pushover.token_file` cannot be used/);
  });

  it('an accepted page names the methods that failed', async (t) => {
    const { anna, pushover, add, addTopic, page, reaches } = await startTeam(t, { script: 'exit 7' });
    const bob = await add('bob');
    for (const person of [anna, bob]) await addTopic(person);
    await anna.ok(`contact|pushover|${pushover.addUser([429, {}])}`);
    await bob.ok(`contact|pushover|${pushover.addUser('hang')}`);
    await reaches(
      await page('anna', 'a'),
      /accepted\|not by every method \(the Pushover message quota is exhausted; the command exited with status 7\)/,
    );
    await reaches(await page('bob', 'b'), /accepted\|not by every method \(Pushover did not answer;/);
    await add('cy');
    // This shortens the pause between two pages to one person.
    await anna.ok('set|#ops|escalate|20s');
    await anna.ok('set|#ops|rotation|');
    await reaches(await page('', 'c'), /accepted\|2 of 3 members, not by every method \(.*status 7\)/);
  });

  it('a tap on the newest page also acknowledges the earlier one that it lists', async (t) => {
    const { anna, addTopic, page, reaches } = await startTeam(t);
    const phone = await addTopic(anna);
    const [earlier] = await anna.ok('trigger|#ops||disk|the disk is filling');
    await phone.awaitNote('the disk is filling');
    const id = await page('', 'the database is down');
    const note = await phone.awaitNote('the database is down');
    assert.equal(note.message, `the database is down\nIncident ${id} in #ops\nAlso waiting for you:\nthe disk is filling`);
    await phone.tap(note);
    await phone.awaitNote('You have acknowledged 2 incidents');
    await reaches(earlier, /acknowledged\|anna/);
  });

  it('ntfy says why a tap has not acknowledged, and a hand-over names its sender', async (t) => {
    const { anna, cluster, add, addTopic, page } = await startTeam(t);
    const phone = await addTopic(anna);
    const key = (await anna.ok('integration|#ops|create|page|monitor')).at(-1);
    /** @param {string} severity */
    const alert = (severity) =>
      fetch(`http://127.0.0.1:${cluster.replicas[0].web}/hooks/json/${key}`, {
        method: 'POST',
        body: JSON.stringify({ alert_uid: 'db1', title: 'disk', severity }),
      });
    await alert('warning');
    const warning = await phone.awaitNote('[warning] disk');
    await alert('critical');
    await phone.tap(warning);
    assert.equal((await phone.awaitNote('still pages')).title, 'Not acknowledged');

    const bob = await add('bob');
    const other = await addTopic(bob);
    const id = await page('anna', 'load');
    await anna.ok(`escalate|${id}|bob`);
    const handed = await other.awaitNote('Handed to you by anna: load');
    await anna.ok(`resolve|${id}`);
    await other.tap(handed);
    assert.equal((await other.awaitNote('already resolved')).title, 'Nothing to acknowledge');
  });

  it('a tap counts after many later events, and still only once', async (t) => {
    const { anna, addTopic, page, reaches, shows } = await startTeam(t);
    const phone = await addTopic(anna);
    const id = await page('', 'disk');
    const escalateOften = async () => {
      for (let count = 0; count < 22; count++) await anna.ok(`escalate|${id}`);
    };
    const note = await phone.awaitNote('disk');
    await escalateOften();
    await phone.tap(note);
    await reaches(id, /\|acknowledged\|anna/);
    await escalateOften();
    await phone.tap(note);
    await passTest(anna, phone);
    assert.ok(await shows(id, /triggered/));
  });

  it('a server error of Pushover is tried elsewhere although ntfy has accepted', async (t) => {
    const { anna, pushover, addTopic, page, reaches } = await startTeam(t, { replicas: 3 });
    await addTopic(anna);
    await anna.ok(`contact|pushover|${pushover.addUser([500, {}])}`);
    const id = await page('', 'disk');
    await pushover.awaitMessage('disk');
    await reaches(id, /accepted\|$/m);
  });

  it('another replica sends and takes the acknowledgement if the leader reaches neither service', async (t) => {
    const { anna, cluster, leader, oncall, pushover, add, addTopic, page, reaches } = await startTeam(t, { replicas: 3 });
    const phone = await addTopic(anna);
    await (await add('bob')).ok(`contact|pushover|${pushover.addUser()}`);
    oncall.ntfy.url = oncall.pushover.url = `http://127.0.0.1:${await freePort()}`;
    await cluster.kill(leader, 'SIGTERM');
    await cluster.start(leader);
    await until(
      'it leads again',
      async () => !(await command(join(cluster.folder, 'config.yaml'), ['leader', '--to', `${leader.id}`])).code,
    );
    const ids = [await page('anna', 'first'), await page('bob', 'second')];
    await phone.tap(await phone.awaitNote('first'));
    const message = await pushover.awaitMessage('second');
    message.acknowledgedBy = message.fields.user;
    for (const id of ids) await reaches(id, /acknowledged/);
    assert.match(leader.log, /ntfy did not answer/);
  });

  it('a service or a command that hangs delays neither another method nor its result', async (t) => {
    const { anna, leader, ntfy, pushover, add, addTopic, page, reaches } = await startTeam(t, { script: 'exec sleep 40' });
    const bob = await add('bob');
    const [phone] = [await addTopic(anna), await addTopic(bob)];
    await anna.ok(`contact|pushover|${pushover.addUser('hang')}`);
    await bob.ok(`contact|pushover|${pushover.addUser()}`);
    await reaches(await page('anna', 'first'), /accepted/);
    await phone.awaitNote('first');
    assert.doesNotMatch(leader.log, /did not answer|oncall.command/);
    ntfy.freeze();
    await reaches(await page('bob', 'second'), /accepted/);
    assert.doesNotMatch(leader.log, /paging bob/);
    await until('both time out', () => /Pushover did not answer[^]*ntfy did not answer/.test(leader.log));
  });

  it('a page to all uses at most two connections, and one tap by a member silences the others', async (t) => {
    const { anna, pushover, add, page, reaches, shows } = await startTeam(t);
    await anna.ok('set|#ops|rotation|');
    for (const name of ['bob', 'cy', 'dan', 'eve', 'fay']) await (await add(name)).ok(`contact|pushover|${pushover.addUser()}`);
    const id = await page('', 'all');
    await reaches(id, /accepted\|5 of 6 members/);
    const [group, own] = pushover.messages;
    group.acknowledgedBy = newKey();
    await until('the tap of a stranger is handled', () => group.isCancelled);
    assert.ok(await shows(id, /triggered/));
    own.acknowledgedBy = own.fields.user;
    await reaches(id, /acknowledged/);
    await until('all are silent', () => pushover.messages.every(({ isCancelled }) => isCancelled));
  });

  it('a change needs the password, a new password limits a phone, and only listed rooms ring it', async (t) => {
    const { anna, leader, ntfy, addTopic, page, reaches } = await startTeam(t);
    const phone = await addTopic(anna);
    const device = await Client.connect(leader.port);
    t.after(() => device.close());
    await device.ok(`login|anna|${await anna.ok('ticket')}`);
    for (const change of ['ntfy', `pushover|${newKey()}`, 'remove|ntfy', 'confirm|ntfy'])
      await device.refused('FORBIDDEN', `contact|${change}`);
    for (const bad of [`ntfy|${ntfy.url}`, 'pushover', `pushover|${newKey()},${newKey()}`, 'test|sms'])
      await anna.refused('BAD_REQUEST', `contact|${bad}`);
    await awaitLine(device, 'contact', /^contact\|ntfy\|active\|\|$/);
    await anna.ok('join|#lunch');
    assert.deepEqual(await anna.ok('contact|#lunch'), ['#lunch', 'unlisted', 'ntfy,pushover']);
    await reaches((await anna.ok('trigger|#lunch|||soup'))[0], /unreachable/);
    await anna.ok(`passwd|new ${PASSWORD}`);
    await page('', 'disk');
    const note = await phone.awaitNote('cannot acknowledge');
    assert.deepEqual([note.title, note.actions?.map(({ action }) => action)], ['An incident needs you', ['view']]);
    assert.doesNotMatch(JSON.stringify(note), /disk|ops\b/);
    await awaitLine(anna, 'device', /^device\|ntfy\|.*unconfirmed/);
    assert.equal(phone.pages.length, 1);
    await anna.ok('contact|confirm|ntfy');
    await passTest(anna, phone);
    await awaitLine(anna, 'contact|#ops', /^reach\|anna\|ntfy\|ntfy$/);
  });

  it('a closed ntfy server works with the access rules of the manual, and its quota is named', async (t) => {
    const { anna, addTopic, page, reaches } = await startTeam(t, closedNtfy({ 'visitor-message-daily-limit': 4 }));
    await passTest(anna, await addTopic(anna));
    await anna.ok('contact|test|ntfy');
    await reaches(await page('', 'disk'), /failed\|the ntfy message quota is exhausted/);
  });

  it('a handoff and maintenance reach the person on call once, without ringing', async (t) => {
    const { anna, pushover, add, addTopic } = await startTeam(t, { replicas: 3 });
    const bob = await add('bob');
    const phone = await addTopic(bob);
    await bob.ok(`contact|pushover|${pushover.addUser()}`);
    for (const [request, text] of [
      ['override|#ops|bob||8h', 'bob is now on call'],
      ['maintenance|#ops|2h', 'anna started maintenance'],
    ]) {
      await anna.ok(request);
      assert.doesNotMatch((await phone.awaitNote(text)).message, /Warning/);
      assert.notEqual((await pushover.awaitMessage(text)).fields.priority, '2');
    }
    assert.deepEqual([phone.notes.length, pushover.messages.length, phone.pages], [2, 2, []]);
  });

  it('phones outlast a restart, and no output shows a secret', async (t) => {
    const { anna, cluster, leader, pushover, addTopic, page, reaches } = await startTeam(t);
    const [phone, invalid, key] = [await addTopic(anna), newKey(), pushover.addUser()];
    for (const request of [`pushover|${invalid}`, 'test|pushover', `pushover|${key}`]) await anna.ok(`contact|${request}`);
    await reaches(await page('', 'disk is full'), /accepted/);
    const [note, message] = [await phone.awaitNote('disk is full'), await pushover.awaitMessage('disk is full')];
    await cluster.kill(leader);
    await phone.tap(note);
    cluster.env = { RUST_LOG: 'trace' };
    await cluster.start(leader);
    await until('the tap stops the other phone', () => message.isCancelled);

    let all = leader.log;
    for (const line of ['log --id 1', 'check-config --print', 'report', 'export --id 1 --room #ops'])
      all += await cluster.run(...line.split(' '));
    assert.match(all, /add\|ntfy\|\w+\|\(hidden\)/);
    const { url = '', body = '' } = note.actions?.[0] ?? {};
    for (const secret of [phone.topic, invalid, key, pushover.token, message.receipt, url.slice(-32), body.slice(-32)])
      assert.ok(!all.includes(secret), secret);
  });
});
