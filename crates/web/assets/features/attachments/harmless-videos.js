// @ts-check
// Checks that a video has only parts that are known to be harmless. Each maker of cameras has its own place for the route, so anything
// else may be one. The frames themselves are not examined.

import { readBytes, textAt } from './bytes.js';
import { BYTES_MAX, findGaps, listFormats, splitBoxes } from './mp4-boxes.js';

/** @typedef {import('./bytes.js').Bytes} Bytes */

/** @param {string} list */
const anyOf = (list) => new RegExp(`^(${list.replaceAll(' ', '|')})$`);
const isBlank = async (/** @type {Blob} */ part) => part.size <= BYTES_MAX && !(await readBytes(part, 0, part.size)).some(Boolean);

/** The tags of MP4 and Matroska for titles, times, devices and settings for players. */
const TAGS = anyOf(
  '©(nam|art|alb|day|gen|wrt|aut|cpy|too|swr|enc|mak|mod) aart trkn disk title artist album author date creation_?(date|time) make model ' +
    'manufacturer software version encoder duration timecode language alpha_mode handler_name vendor_id (major|compatible)_brands? ' +
    'minor_version bps number_of_\\w+ _statistics_\\w+ itunsmpb fps identifier full-frame-rate-playback-intent',
);
/** A name may have prefixes, as in `com.apple.quicktime.model`. @param {string} name */
export const isHarmlessTag = (name) => TAGS.test(name.replace(/^.*[.\0]|^mdta/s, '').toLowerCase());

const CONTAINERS = anyOf('moov trak mdia minf stbl moof traf');
/** `removeVideoLocation` has cleaned these, except within `minf` or a fragment. */
const CLEANED_BOXES = anyOf('udta meta uuid free skip');
const PLAIN_BOXES = anyOf(
  '[fs]typ wide sidx mfra mvex iods (mv|tk|md|vm|sm|nm|gm|mf|tf)hd edts tref tapt load hdlr elng dinf st(sd|ts|ss|ps|sc|sz|co) co64 ' +
    'ctts cslg sdtp sgpd sbgp tfdt trun',
);
/** Pictures, sound, time codes, and Apple's timed metadata. Subtitles are missing, because dashcams and drones write the route there. */
const FORMATS = anyOf(
  'avc[13] hvc1 hev1 dvh[1e] av01 vp0[89] mp4[av] s263 apc[hnso] ap4[hx] [ae]c-3 Opus fLaC alac apac samr sawb sowt twos ' +
    '[il]pcm in24 .mp3 tmcd mebx',
);

/** @param {import('./mp4-boxes.js').Box} box @param {boolean} isCleaned @returns {boolean} */
function isHarmlessBox({ type, body }, isCleaned) {
  if (!CONTAINERS.test(type)) return PLAIN_BOXES.test(type) || (isCleaned && CLEANED_BOXES.test(type));
  if (type === 'stbl' && !listFormats(body).every((format) => FORMATS.test(format.type))) return false;
  return splitBoxes(body).every((box) => isHarmlessBox(box, ['moov', 'trak', 'mdia'].includes(type)));
}

/** @param {Blob} file after `removeVideoLocation` */
async function isHarmlessMp4(file) {
  let isHarmless = true;
  const gaps = await findGaps(file, (box) => (isHarmless &&= isHarmlessBox(box, true)));
  // Dashcams put the route between the frames.
  const unlisted = new Blob(gaps.map(({ at, length }) => file.slice(at, at + length)));
  return isHarmless && (await isBlank(unlisted));
}

/** The ids of Matroska's elements. The first are entered: Segment, Cluster, Tracks, TrackEntry, Tags, Tag and SimpleTag. */
const ENTERED = anyOf('18538067 1f43b675 1654ae6b ae 1254c367 7373 67c8');
/** The header, SeekHead, Info, Cues, Chapters, CRC-32, and the contents of a cluster. */
const PLAIN_ELEMENTS = anyOf('1a45dfa3 114d9b74 1549a966 1c53bb6b 1043a770 bf e7 a7 ab a3 a0');
const [CLUSTER, TRACK_ENTRY, TAG, CODEC, TAG_NAME, VOID] = ['1f43b675', 'ae', '7373', '86', '45a3', 'ec'];
const CODECS = /^(A_|V_(VP[89]|AV1|MPEG|THEORA|FFV1|PRORES))/;
const ELEMENTS_MAX = 1_000_000;
const WINDOW_BYTES = 256 * 1024;
/** An element's header and the name in it have fewer bytes. */
const NAME_BYTES = 128;

/** Reads an id or a size, whose leading zero bits tell its length. @param {Bytes} bytes */
function readNumber(bytes) {
  const digits = bytes.subarray(0, Math.clz32(bytes[0]) - 23);
  const whole = digits.reduce((sum, byte) => 256n * sum + BigInt(byte), 0n);
  const marker = 1n << BigInt(7 * digits.length);
  return { id: whole.toString(16), size: whole === 2n * marker - 1n ? Infinity : Number(whole % marker), length: digits.length };
}

/** @param {Blob} file a WebM or MKV file */
async function isHarmlessMatroska(file) {
  let [loaded, loadedAt] = [new Uint8Array(), 0];
  /** Within a track's entry or a tag, only the name counts. */
  let describedUntil = 0;
  for (let at = 0, count = 0; at < file.size; count++) {
    if (at + NAME_BYTES > loadedAt + loaded.length) [loaded, loadedAt] = [await readBytes(file, at, WINDOW_BYTES), at];
    const bytes = loaded.subarray(at - loadedAt);
    const { id, length: idLength } = readNumber(bytes);
    const { size, length: sizeLength } = readNumber(bytes.subarray(idLength));
    const start = at + idLength + sizeLength;
    const name = textAt(bytes, start - at, Math.min(size, NAME_BYTES)).replace(/\0+$/, '');
    let isHarmless = ENTERED.test(id) || PLAIN_ELEMENTS.test(id) || at < describedUntil;
    if (id === CODEC) isHarmless = CODECS.test(name);
    if (id === TAG_NAME) isHarmless = isHarmlessTag(name);
    // An editor may leave old tags behind as free space.
    if (id === VOID) isHarmless = await isBlank(file.slice(start, start + size));
    if (!isHarmless || count === ELEMENTS_MAX) return false;
    if (id === TRACK_ENTRY || id === TAG) describedUntil = start + size;
    // A recorder writes clusters whose size it does not know yet.
    at = ENTERED.test(id) && (id !== CLUSTER || size === Infinity) ? start : start + size;
  }
  return true;
}

/** @param {Blob} file @param {string} type what its first bytes show */
export async function isHarmlessVideo(file, type) {
  const check = { 'video/mp4': isHarmlessMp4, 'video/webm': isHarmlessMatroska }[type];
  return (await check?.(file).catch(() => false)) ?? false;
}
