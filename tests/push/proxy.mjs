// @ts-check
// An HTTP proxy on 127.0.0.1 that opens tunnels, but only to the mock push services.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:net';

export class Proxy {
  /** The `host:port` of each `CONNECT`. @type {string[]} */
  targets = [];
  /** `user:password`, which each request must have. */
  credentials = 'plainsong:tunnel-password';
  /** @type {Set<import('node:stream').Duplex>} */
  #sockets = new Set();
  #server = createServer();

  /** @param {import('./service.mjs').Service[]} services */
  constructor(services) {
    this.#server.on('connect', ({ url = '', headers }, client) => {
      this.targets.push(url);
      this.#sockets.add(client.on('error', () => {}));
      const service = services.find(({ host }) => url === host || url === `${host}:443`);
      if (headers['proxy-authorization'] !== `Basic ${btoa(this.credentials)}`) return client.end('HTTP/1.1 407 No\r\n\r\n');
      if (!service) return client.end('HTTP/1.1 502 No\r\n\r\n');
      const upstream = connect(service.port, '127.0.0.1', () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
      upstream.on('error', () => client.destroy());
      return client
        .on('close', () => upstream.destroy())
        .pipe(upstream)
        .pipe(client);
    });
  }

  /** Returns the value for `HTTPS_PROXY`. */
  async listen() {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://${this.credentials}@127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (this.#server.address()).port}`;
  }

  close() {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
