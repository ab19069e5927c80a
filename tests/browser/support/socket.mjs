// @ts-check
// The server's end of a WebSocket, for the cluster in memory: its lines take the same network as the other requests of a page.

import { createHash } from 'node:crypto';

const [TEXT, CLOSE] = [1, 8];
/** `PLAINSONG_LAG=200` delays each line to a page by 200 ms. A test that then fails does not wait for an answer that it needs. */
const LAG = Number(process.env.PLAINSONG_LAG ?? 0);

/**
 * Accepts a request to upgrade. Browsers send each line of the page as one masked frame of less than 64 KiB.
 * @param {import('node:http').IncomingMessage} request @param {import('node:stream').Duplex} stream @param {(line: string) => void} heard
 */
export function accept({ headers }, stream, heard) {
  const key = createHash('sha1').update(`${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`).digest('base64');
  stream.write(`HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: ${key}\r\n\r\n`);
  const close = () => stream.destroy();
  let bytes = Buffer.alloc(0);
  stream
    .on('error', close)
    .on('end', close)
    .on('data', (more) => {
      bytes = Buffer.concat([bytes, more]);
      while (bytes.length >= 6 && !stream.destroyed) {
        const isLong = (bytes[1] & 127) === 126;
        const [length, start] = isLong ? [bytes.readUInt16BE(2), 8] : [bytes[1] & 127, 6];
        if (bytes.length < start + length) return;
        const [kind, mask] = [bytes[0] & 15, bytes.subarray(start - 4, start)];
        const text = Buffer.from(bytes.subarray(start, start + length).map((byte, at) => byte ^ mask[at % 4])).toString();
        bytes = bytes.subarray(start + length);
        if (kind === TEXT) heard(text);
        if (kind === CLOSE) close();
      }
    });
  /** @param {string} line */
  const send = (line) => {
    const text = Buffer.from(line);
    const length = text.length < 126 ? [text.length] : [126, text.length >> 8, text.length & 255];
    const frame = Buffer.concat([Buffer.from([128 | TEXT, ...length]), text]);
    if (LAG) setTimeout(() => stream.write(frame), LAG);
    else stream.write(frame);
  };
  return { send, close };
}
