// @ts-check
// A *face* is the picture that an account has chosen. Each is fetched when an avatar first needs it, and again only when `whois` or
// `people` report another hash. The browser stores them for the next visit.

import { LIMITS } from '../../store/action-limits.js';
import { useFaces } from '../../widgets/avatar.js';

/** @import { Hooks } from '../feature.js' */
/** @import { Needs } from './index.js' */
/** @import { ActionKind } from '../../store/action-types.js' */

const PREFIX = 'face ';
const FETCHES_MAX = 3;
/** Further people keep their initials. */
const FACES_MAX = 1000;
/** This holds about 80 faces, and is a fifth of the browser's storage, which the outbox needs more. */
const STORED_CHARACTERS_MAX = 1_000_000;
/** A small file can have so many pixels that decoding it would stall the page. */
const SIDE_MAX = 2048;

/** @typedef {{ hash: string, url: string, isDue?: boolean }} Face `url` is empty until it has arrived, or if it cannot be shown. */

/** @param {string} name */
const pathOf = (name) => `/users/${encodeURIComponent(name)}/picture`;

/** @param {Blob} blob */
export const toBase64 = async (blob) =>
  btoa(Array.from(new Uint8Array(await blob.arrayBuffer()), (byte) => String.fromCharCode(byte)).join(''));
/** @param {string} text */
const fromBase64 = (text) => new Blob([Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0))]);

/** Returns the URL of a picture, or an empty string if it is damaged or too large. @param {Blob} blob @returns {Promise<string>} */
const loadPicture = (blob) =>
  new Promise((resolve) => {
    const image = Object.assign(new Image(), { src: URL.createObjectURL(blob) });
    image.onload = image.onerror = () => {
      const isUsable = image.naturalWidth > 0 && Math.max(image.naturalWidth, image.naturalHeight) <= SIDE_MAX;
      if (!isUsable) URL.revokeObjectURL(image.src);
      resolve(isUsable ? image.src : '');
    };
  });

/**
 * The outbox's row for a change of the face of the account `chat`. `value` is the new one in base64.
 * @param {Needs} needs @returns {ActionKind}
 */
export const describeFaceKind = (needs) => ({
  limit: LIMITS.day,
  describe: ({ value }) => (value ? 'Change the picture' : 'Remove the picture'),
  refusals: { FORBIDDEN: 'Only an admin can remove the picture of somebody else.', UNREACHABLE: 'No server answers.' },
  listLanes: () => ['faces'],
  async send({ key, chat, value }, { signal, onSetback, finish }) {
    const upload = { key, body: fromBase64(value ?? ''), method: value ? 'PUT' : 'DELETE' };
    const http = await needs.transfer.request(pathOf(chat), { upload, signal, onSetback });
    const [, code] = (await http?.response.text())?.split('|') ?? [];
    if (signal.aborted) return;
    finish({ code: http?.status === 200 ? undefined : http ? code || 'BAD_REQUEST' : 'UNREACHABLE', data: [] });
  },
  onDone: ({ chat }) => needs.people.lookUp([chat]),
});

/** Gives the avatars their faces. @param {Needs} needs @returns {Partial<Hooks>} */
export function setUpFaces(needs) {
  const { keep, people, transfer } = needs;
  /** By the names of their accounts. @type {Map<string, Face>} */
  const faces = new Map();
  let fetches = 0;

  const listStored = () => keep.names().filter((key) => key.startsWith(PREFIX));

  /** @param {string} name */
  function release(name) {
    URL.revokeObjectURL(faces.get(name)?.url ?? '');
    faces.delete(name);
  }

  /** @param {string} name @param {Face} face @param {Blob} blob */
  async function receive(name, face, blob) {
    const [url, text] = await Promise.all([loadPicture(blob), toBase64(blob)]);
    if (faces.get(name) !== face) return URL.revokeObjectURL(url);
    face.url = url;
    const hasRoom = listStored().reduce((sum, key) => sum + keep.sizeOf(key), text.length) <= STORED_CHARACTERS_MAX;
    if (url && hasRoom && keep.get('name') === needs.me) keep.set(PREFIX + name, [face.hash, text]);
    return needs.changed();
  }

  async function fetchNext() {
    const [name, face] = (fetches < FETCHES_MAX && [...faces].find(([, { isDue }]) => isDue)) || [];
    if (!name || !face) return;
    face.isDue = false;
    fetches++;
    const http = await transfer.request(pathOf(name));
    if (http?.status === 200) await receive(name, face, http.response);
    // After an outage, it is asked for again.
    else if (!http) face.isDue = true;
    fetches--;
    if (!needs.signal.aborted) fetchNext();
  }

  useFaces({
    find(name) {
      const { picture: hash } = people.get(name);
      if (hash && !faces.has(name) && faces.size < FACES_MAX) faces.set(name, { hash, url: '', isDue: true });
      return faces.get(name)?.url ?? '';
    },
    list: () => [people.pictures, Array.from(faces.values(), ({ url }) => url)],
  });

  // The stored faces are shown at once, and `whois` tells whether they are still right.
  for (const key of listStored()) {
    const [hash, text = ''] = keep.get(key, []);
    faces.set(key.slice(PREFIX.length), { hash, url: URL.createObjectURL(fromBase64(text)) });
  }
  people.refresh([...faces.keys()]);
  needs.signal.addEventListener('abort', () => [...faces.keys()].forEach(release));

  function dropOutdated() {
    for (const [name, { hash }] of faces) {
      if ((people.cache.get(name)?.person.picture ?? hash) === hash) continue;
      release(name);
      keep.set(PREFIX + name);
    }
  }

  function tick() {
    for (let free = FETCHES_MAX - fetches; free > 0; free--) fetchNext();
  }

  return { update: dropOutdated, tick };
}
