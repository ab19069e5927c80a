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
  /** All bytes that it has carried. */
  bytes = 0;

  /** @param {number} rate bytes a second @param {number} delay milliseconds that each packet travels */
  constructor(rate, delay) {
    this.rate = rate;
    this.delay = delay;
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
          own.push(
            Promise.all([own.at(-1), sleep(this.free + this.delay - performance.now())]).then(() => {
              queued -= packet.length;
              this.bytes += packet.length;
              to.write(packet);
            }),
          );
        }
      }
      await own.at(-1);
      to.end();
    } catch {
      to.destroy();
    }
  }
}

/**
 * Listens in front of an address until the test ends. `delay` is the time in each direction, and `setup` the time to open a connection.
 * @param {{ after(close: () => void): unknown }} test @param {string} address
 */
export async function slowLine(test, address, { port = 0, delay = 0, setup = 0 } = {}) {
  const [up, down] = [new Queue(Infinity, delay), new Queue(Infinity, delay)];
  /** @type {net.Socket[]} */
  const sockets = [];
  const server = net.createServer({ noDelay: true }, (client) => {
    const replica = net.connect({ port: Number(new URL(address).port), host: '127.0.0.1', noDelay: true });
    for (const socket of [client, replica]) sockets.push(socket.on('error', () => {}));
    sleep(setup).then(() => up.carry(client, replica));
    down.carry(replica, client);
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const disconnect = () => sockets.splice(0).forEach((socket) => socket.destroy());
  test.after(() => {
    disconnect();
    server.close();
  });
  return { up, down, disconnect, address: `http://127.0.0.1:${/** @type {net.AddressInfo} */ (server.address()).port}` };
}
