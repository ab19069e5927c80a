// @ts-check
// Removes the location from an MP4, MOV or 3GP file, without converting it.
//
// Its index has the absolute offsets of the frames, so nothing may move: what is removed becomes a `free` box of the same length, filled
// with zeros. The frames are not read.

import { readBytes, textAt, viewOf } from './bytes.js';
import { detectType } from './file-types.js';
import { isHarmlessTag } from './harmless-videos.js';
import {
  BYTES_MAX,
  HEADER,
  LONG_HEADER,
  TOP_BOXES_MAX,
  findBody,
  findGaps,
  listChunks,
  listFormats,
  readHeader,
  splitBoxes,
} from './mp4-boxes.js';

/** @typedef {import('./bytes.js').Bytes} Bytes */
/** @typedef {import('./mp4-boxes.js').Box} Box */
/** @typedef {{ at: number, bytes: Bytes }} Patch */

/** The boxes at the top of a file that can hold a location. Samsung appends its notes as `sefd`. */
const DESCRIPTIONS = ['moov', 'meta', 'udta', 'uuid', 'sefd', 'free', 'skip'];
/** A gap that begins with one of these is erased. An iPhone leaves its provisional indexes there, and a dashcam its route. */
const LEFT_OVER_BOXES = ['hoov', 'moof', 'wide', 'free'];
/**
 * What stays in `udta`, besides harmless tags: titles, chapters and settings for players. The rest is XMP, 3GPP's
 * `loci`, or a maker's notes, in which Canon, Nikon, Panasonic and GoPro each have a format of their own for the location.
 */
const HARMLESS_USER_DATA = /^(titl|dscp|cprt|perf|auth|gnre|albm|yrrc|kywd|name|tnam|kind|tagc|chpl|hnti|hinf|LOOP|WLOC|SelO|AllF)$/;
/** The only `uuid` box that players need marks a 360° video. The others are XMP and makers' notes. */
const SPHERICAL_UUID = '\xff\xcc\x82\x63\xf8\x55\x4a\x93\x88\x14\x58\x7a\x02\x52\x1f\xdd';
/** Matches a key of timed metadata that can hold a location, such as `com.apple.quicktime.location.ISO6709`. */
const LOCATION_NAME = /location|gps|latitude|longitude/i;
/** The formats of tracks that record a route: GoPro's, Google's, DJI's, Sony's and Canon's. */
const ROUTE_FORMATS = ['gpmd', 'camm', 'djmd', 'dbgi', 'rtmd', 'CTMD'];

const decodeText = (/** @type {Bytes} */ bytes) => new TextDecoder('latin1').decode(bytes);

/** Turns bytes into a `free` box. @param {Bytes} bytes */
function blank(bytes) {
  bytes.fill(0).set(new TextEncoder().encode('free'), 4);
  viewOf(bytes).setUint32(0, bytes.length);
}

/**
 * Shortens a list to the entries that are `kept`. The space that is left over follows the list, because `free` is not allowed within it.
 * @param {Box} list @param {number} start where the entries begin in its body @param {Box[]} kept
 */
function shortenList(list, start, kept) {
  const headerLength = list.bytes.length - list.body.length;
  let length = headerLength + start;
  for (const { bytes } of kept) {
    list.bytes.set(bytes, length);
    length += bytes.length;
  }
  if (headerLength === LONG_HEADER) viewOf(list.bytes).setBigUint64(HEADER, BigInt(length));
  else viewOf(list.bytes).setUint32(0, length);
  blank(list.bytes.subarray(length));
}

/**
 * Keeps only the harmless tags of a list. A tag's type is its name, or else the number of an entry in `keys`, counted from 1.
 * @param {Box} tagList @param {Box} [keyList]
 */
function cleanTags(tagList, keyList) {
  const keys = keyList ? splitBoxes(keyList.body.subarray(8)) : [];
  const keptKeys = keys.filter((key) => isHarmlessTag(decodeText(key.body)));
  const newNumbers = new Map(keptKeys.map((key, index) => [key, index + 1]));
  const tags = splitBoxes(tagList.body);
  const keptTags = [];
  for (const tag of tags) {
    const key = keys[viewOf(tag.bytes).getUint32(4) - 1];
    // The name of a free-form tag is a box within it.
    const name = (key?.body ?? (tag.type === '----' && findBody(tag.body, 'name'))) || tag.bytes.subarray(4, HEADER);
    if (!isHarmlessTag(decodeText(name))) continue;
    if (key) viewOf(tag.bytes).setUint32(4, Number(newNumbers.get(key)));
    keptTags.push(tag);
  }
  if (keptTags.length < tags.length) shortenList(tagList, 0, keptTags);
  if (!keyList || keptKeys.length === keys.length) return;
  viewOf(keyList.body).setUint32(4, keptKeys.length);
  shortenList(keyList, 8, keptKeys);
}

/** @param {Box} meta */
function cleanMeta(meta) {
  // In MP4 a version precedes the boxes, and in QuickTime it does not.
  const boxes = splitBoxes(meta.body.subarray(viewOf(meta.body).getUint32(0) ? 0 : 4));
  const [tagList, keyList] = ['ilst', 'keys'].map((type) => boxes.find((box) => box.type === type));
  // Without tags it is a document, such as Sony's XML.
  if (!tagList && boxes.some(({ type }) => type !== 'hdlr' && type !== 'free')) return blank(meta.bytes);
  if (tagList) cleanTags(tagList, keyList);
  for (const box of boxes) if (!['hdlr', 'keys', 'ilst'].includes(box.type)) blank(box.bytes);
}

/** @param {Box} userData */
function cleanUserData(userData) {
  for (const box of splitBoxes(userData.body)) {
    if (box.type === 'meta') cleanBox(box);
    else if (!isHarmlessTag(box.type) && !HARMLESS_USER_DATA.test(box.type)) blank(box.bytes);
  }
}

/** Removes the location from a box, unless that is the movie or a track. @param {Box} box */
function cleanBox(box) {
  const { type, bytes, body } = box;
  try {
    if (type === 'udta') cleanUserData(box);
    if (type === 'meta') cleanMeta(box);
  } catch {
    // Some cameras put other things than boxes there. No player needs them.
    blank(bytes);
  }
  const isNote = ['sefd', 'xml '].includes(type) || (type === 'uuid' && textAt(body, 0, 16) !== SPHERICAL_UUID);
  // An editor that writes a new index may leave the old one behind as free space, and dashcams keep their routes there.
  const isLeftOver = ['free', 'skip'].includes(type) && body.some(Boolean);
  if (isNote || isLeftOver) blank(bytes);
}

/** Whether a track's samples are positions. @param {Bytes} table the body of its `stbl` */
function isRoute(table) {
  // Apple's timed metadata names its keys in the format.
  return listFormats(table).some(
    ({ type, body }) => ROUTE_FORMATS.includes(type) || (type === 'mebx' && LOCATION_NAME.test(decodeText(body))),
  );
}

/** Removes the location from the index. Returns the chunks of the routes that it has listed, which must be erased too. @param {Box} movie */
function cleanMovie(movie) {
  const boxes = splitBoxes(movie.body);
  if (boxes.some(({ type }) => type === 'cmov' || type === 'gps ')) throw new Error("the index is compressed, or has a dashcam's route");
  boxes.forEach(cleanBox);
  return boxes
    .filter(({ type }) => type === 'trak')
    .flatMap((track) => {
      splitBoxes(track.body).forEach(cleanBox);
      splitBoxes(findBody(track.body, 'mdia') ?? new Uint8Array()).forEach(cleanBox);
      const table = findBody(track.body, 'mdia', 'minf', 'stbl');
      if (!table || !isRoute(table)) return [];
      if (findBody(movie.body, 'mvex')) throw new Error('the route is spread over fragments');
      const chunks = listChunks(table);
      blank(track.bytes);
      return chunks;
    });
}

/** Returns what must be replaced in a file. Throws if that cannot be told. @param {Blob} file @returns {Promise<Patch[]>} */
async function findPatches(file) {
  if ((await detectType(file)) !== 'video/mp4') throw new Error('this is another format');
  let budget = BYTES_MAX;
  const spend = (/** @type {number} */ length) => {
    if ((budget -= length) < 0) throw new RangeError('too much of the file is not frames');
    return length;
  };
  const read = async (/** @type {number} */ at, /** @type {number} */ length) => readBytes(file, at, spend(length));
  const patches = [];
  let hasMovie = false;
  for (let at = 0, count = 0; at + HEADER <= file.size; count++) {
    const { type, length, headerLength } = readHeader(await read(at, LONG_HEADER), file.size - at);
    if (count === TOP_BOXES_MAX) throw new RangeError('the file has too many parts');
    // What a camera has appended need not be a box.
    if (length < headerLength) break;
    if (DESCRIPTIONS.includes(type)) {
      const original = await read(at, length);
      const bytes = original.slice();
      const [box] = splitBoxes(bytes);
      hasMovie ||= type === 'moov';
      if (type !== 'moov') cleanBox(box);
      else for (const chunk of cleanMovie(box)) patches.push({ at: chunk.at, bytes: new Uint8Array(spend(chunk.length)) });
      if (bytes.some((byte, index) => byte !== original[index])) patches.push({ at, bytes });
    }
    at += length;
  }
  if (!hasMovie) throw new Error('the file has no index');
  for (const { at, length } of await findGaps(file).catch(() => []))
    if (length >= HEADER && LEFT_OVER_BOXES.includes(textAt(await read(at, HEADER), 4)))
      patches.push({ at, bytes: new Uint8Array(spend(length)) });
  return patches;
}

/**
 * Returns a video without the known forms of a location, which is the file itself if it has none. Returns null for another format, for
 * a damaged file, and if the location cannot be removed.
 * @param {Blob} file @returns {Promise<Blob | null>}
 */
export async function removeVideoLocation(file) {
  const patches = await findPatches(file).catch(() => null);
  if (!patches?.length) return patches && file;
  const parts = [];
  let end = 0;
  for (const { at, bytes } of patches.sort((a, b) => a.at - b.at)) {
    if (at < end || at + bytes.length > file.size) return null;
    parts.push(file.slice(end, at), bytes);
    end = at + bytes.length;
  }
  return new Blob([...parts, file.slice(end)], { type: file.type });
}
