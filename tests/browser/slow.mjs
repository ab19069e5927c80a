// @ts-check
// The network of a phone. In each direction all connections share one queue, so a short line waits behind a picture.

import { once } from 'node:events';
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

/** What one connection may have in the queue. The buffers of the kernel take megabytes more. */
const QUEUED = 64_000;
const PACKET = 4000;

/** One direction. */
class Queue {
  /** When all that is in it has passed. */
  free = 0;

  /** @param {number} rate bytes a second */
  constructor(rate) {
    this.rate = rate;
  }

  /** @param {net.Socket} from @param {net.Socket} to */
  async carry(from, to) {
    /** Its packets in the queue, each done when it has passed. @type {Promise<unknown>[]} */
    const own = [];
    let queued = 0;
    try {
      for await (const chunk of from) {
        for (let at = 0; at < chunk.length && !to.destroyed; at += PACKET) {
          const packet = chunk.subarray(at, at + PACKET);
          while (queued >= QUEUED) await own.shift();
          queued += packet.length;
          this.free = Math.max(this.free, performance.now()) + (1000 * packet.length) / this.rate;
          own.push(Promise.all([own.at(-1), sleep(this.free - performance.now())]).then(() => {
            queued -= packet.length;
            to.write(packet);
          }));
        }
      }
      await own.at(-1);
      to.end();
    } catch {
      to.destroy();
    }
  }
}

/** Listens in front of an address until the test ends. @param {import('node:test').TestContext} test @param {string} address */
export async function slowLine(test, address) {
  const [up, down] = [new Queue(Infinity), new Queue(Infinity)];
  /** @type {net.Socket[]} */
  const sockets = [];
  const server = net.createServer({ noDelay: true }, (client) => {
    const replica = net.connect({ port: Number(new URL(address).port), host: '127.0.0.1', noDelay: true });
    for (const socket of [client, replica]) sockets.push(socket.on('error', () => {}));
    up.carry(client, replica);
    down.carry(replica, client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  test.after(() => {
    sockets.forEach((socket) => socket.destroy());
    server.close();
  });
  return { up, down, address: `http://127.0.0.1:${/** @type {net.AddressInfo} */ (server.address()).port}` };
}
