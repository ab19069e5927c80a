// @ts-check
// Stands between the pages and the web port of a replica, and loses answers on purpose: a killed replica seldom does.

import net from 'node:net';

export class Proxy {
  /** Every so many answers to a line one is lost, and the connection with it. 0: none. */
  loseEvery = 0;
  answers = 0;
  lost = 0;
  /** Chooses other answers to lose. @type {((bytes: Buffer | string) => boolean) | undefined} */
  isLost;
  /** Pages have no network. */
  isCut = false;
  /** @type {Set<net.Socket>} */
  sockets = new Set();

  /** @param {number} port where it listens @param {number} target */
  constructor(port, target) {
    this.server = net.createServer((client) => (this.isCut ? client.destroy() : this.join(client, net.connect(target, '127.0.0.1'))));
    this.server.listen(port, '127.0.0.1');
  }

  /** @param {net.Socket} client @param {net.Socket} replica */
  join(client, replica) {
    const end = () => {
      client.destroy();
      replica.destroy();
      this.sockets.delete(client);
    };
    this.sockets.add(client);
    for (const socket of [client, replica]) socket.on('error', end).on('close', end);
    client.pipe(replica);
    replica.on('data', (bytes) => {
      if (this.isLost?.(bytes)) return end();
      const isAnswer = bytes.includes('|ok|sent|') || bytes.includes('|ok|queued|');
      if (isAnswer && this.loseEvery && (this.answers += 1) % this.loseEvery === 0) {
        this.lost += 1;
        return end();
      }
      client.write(bytes);
    });
  }

  /** Pages that are connected. Their files come over connections that end. */
  get isUsed() {
    return this.sockets.size > 0;
  }

  cut() {
    this.isCut = true;
    this.sockets.forEach((socket) => socket.destroy());
  }

  close() {
    this.cut();
    this.server.close();
  }
}
