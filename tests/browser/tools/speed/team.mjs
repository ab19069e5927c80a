// @ts-check
// The data of the benchmark: a company of 50 as one person sees it, in 24 rooms and 49 direct chats, with the mix of `measure aged`.
// Every program builds it anew, because an older one cannot open the data of a newer one.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { numbers } from '../../support/pages.mjs';

/** @typedef {import('../../../push/client.mjs').Client} Client */

const PEOPLE = Array.from({ length: 50 }, (_, at) => `p${`${at}`.padStart(2, '0')}`);
/** With `#ops`, they are 24. */
const ROOMS = Array.from({ length: 23 }, (_, at) => `r${`${at}`.padStart(2, '0')}`);
/** The posts of one unit of scale. A third of them are in the first room, and their replies come on top. */
const POSTS = 7500;
const INCIDENTS = 2000;
const FIRST_TIME = Date.UTC(2025, 0, 1);
const PERIOD = 90 * 86_400_000;
const WORDS = 30_000;

export class Team {
  #random = numbers(1);

  /** @param {Client} reader whose browser is measured @param {Client} writer @param {number} scale */
  constructor(reader, writer, scale) {
    this.scale = scale;
    this.reader = reader;
    this.writer = writer;
  }

  /** @param {import('../../../push/cluster.mjs').Cluster} cluster @param {(name: string) => Promise<Client>} addMember @param {number} scale */
  static async create(cluster, addMember, scale) {
    /** @param {string} name */
    async function addWithTicket(name) {
      const member = await addMember(name);
      return Object.assign(member, { name, ticket: (await member.ok('ticket'))[0] });
    }
    const team = new Team(await addWithTicket(PEOPLE[0]), await addWithTicket(PEOPLE[1]), scale);
    const path = join(cluster.folder, 'export.jsonl');
    writeFileSync(path, team.#printExport(POSTS * scale));
    await cluster.run('import', path, '--merge-accounts');
    await team.reader.ok(`set|#ops|rotation|${team.writer.name}`);
    // This is repeated until the search index has caught up.
    await team.reader.ok('find|w0');
    return team;
  }

  /** Returns a number below `count`. Their frequencies follow Zipf's law. @param {number} count */
  #favourite(count) {
    return Math.floor((count + 1) ** this.#random()) - 1;
  }

  /** Returns a text of 1 to 200 words, some with a mention, a link or code. */
  text() {
    const length = 1 + Math.floor(this.#random() * (this.#random() < 0.02 ? 200 : 22));
    const text = Array.from({ length }, () => `w${this.#favourite(WORDS)}`).join(' ');
    const kind = this.#random();
    if (kind < 0.08) return `@${PEOPLE[this.#favourite(PEOPLE.length)]} ${text}`;
    if (kind < 0.12) return `${text} https://git.example/pull/${length}`;
    return kind < 0.14 ? `${text} \`make test\`` : text;
  }

  /** Prints the history in Mattermost's format. @param {number} posts */
  #printExport(posts) {
    /** @type {string[]} */
    const lines = [];
    const put = (/** @type {string} */ type, /** @type {unknown} */ value) => lines.push(`${JSON.stringify({ type, [type]: value })}\n`);
    const someone = () => PEOPLE[this.#favourite(PEOPLE.length)];
    put('version', 1);
    put('team', { name: 'firm', display_name: 'Firm', type: 'O' });
    for (const name of ROOMS) put('channel', { team: 'firm', name, display_name: name, type: 'O' });
    const teams = [{ name: 'firm', channels: ROOMS.map((name) => ({ name })) }];
    for (const username of PEOPLE) put('user', { username, email: `${username}@firm.example`, teams });
    for (const user of PEOPLE.slice(1)) {
      put('direct_channel', { members: [PEOPLE[0], user] });
      put('direct_post', { channel_members: [PEOPLE[0], user], user, message: this.text(), create_at: FIRST_TIME });
    }
    for (let at = 0; at < posts; at++) {
      const time = FIRST_TIME + Math.floor((at * PERIOD) / posts);
      const reply = (/** @type {unknown} */ _, /** @type {number} */ number) => ({
        user: someone(),
        message: this.text(),
        create_at: time + 1 + number,
      });
      put('post', {
        team: 'firm',
        channel: ROOMS[at % 3 ? 1 + this.#favourite(ROOMS.length - 1) : 0],
        user: someone(),
        message: this.text(),
        create_at: time,
        replies: this.#random() < 1 / 6 ? Array.from({ length: 1 + (at % 7) }, reply) : [],
        reactions: at % 5 ? [] : [{ user: someone(), emoji_name: 'thumbsup', create_at: time + 9 }],
      });
    }
    return lines.join('');
  }

  /** Has the writer send so many messages at once. @param {string} room @param {number} count */
  async write(room, count) {
    await Promise.all(Array.from({ length: count }, () => this.writer.send(room, this.text())));
  }

  /** Adds resolved incidents to `#ops`. */
  async addIncidents() {
    for (let at = 0; at < INCIDENTS * this.scale; at++) {
      const requests = [`trigger|#ops||disk${at}|disk ${at % 50} is full`, `acknowledge|#ops|disk${at}`, `resolve|#ops|disk${at}`];
      await Promise.all(requests.map((request) => this.writer.ok(request)));
    }
  }
}
