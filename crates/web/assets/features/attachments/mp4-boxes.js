// @ts-check
// Reads an MP4, MOV or 3GP file: a tree of *boxes*, each with a length and a type. The box `moov` is the index of the frames.

import { readBytes, textAt, viewOf } from './bytes.js';

/** @typedef {import('./bytes.js').Bytes} Bytes */
/** @typedef {{ type: string, bytes: Bytes, body: Bytes }} Box `bytes` includes the header, and `body` is the part of it that follows. */

/** A header has a length and a type, and a second length if the first is 1. */
export const HEADER = 8;
export const LONG_HEADER = 16;
/** A file is given up if more than this must be read or replaced. The index of an hour of video has about 5 MB. */
export const BYTES_MAX = 64 * 1024 * 1024;
export const TOP_BOXES_MAX = 20_000;

/** Reads the header at the start of `bytes`. A length of 0 means all that is `left`. @param {Bytes} bytes @param {number} left */
export function readHeader(bytes, left) {
  const short = viewOf(bytes).getUint32(0);
  const isLong = short === 1 && bytes.length >= LONG_HEADER;
  const length = isLong ? Number(viewOf(bytes).getBigUint64(HEADER)) : short || left;
  return { type: textAt(bytes, 4), length, headerLength: isLong ? LONG_HEADER : HEADER };
}

/** Splits bytes into boxes, which share their memory. Throws if they are not boxes. @param {Bytes} bytes @returns {Box[]} */
export function splitBoxes(bytes) {
  const boxes = [];
  // QuickTime may end a list with four zeros.
  for (let rest = bytes; rest.length >= HEADER;) {
    const { type, length, headerLength } = readHeader(rest, rest.length);
    if (length < headerLength || length > rest.length) throw new RangeError('a box has a wrong length');
    boxes.push({ type, bytes: rest.subarray(0, length), body: rest.subarray(headerLength, length) });
    rest = rest.subarray(length);
  }
  return boxes;
}

/** Returns the body of the box at this path below `body`. @param {Bytes | undefined} body @param {string[]} path */
export function findBody(body, ...path) {
  for (const type of path) body &&= splitBoxes(body).find((box) => box.type === type)?.body;
  return body;
}

/** Lists where a track's samples are in the file. They come in *chunks*, each in one piece. @param {Bytes} table the body of its `stbl` */
export function listChunks(table) {
  const longOffsets = findBody(table, 'co64');
  const [offsets, sizes, runs] = [longOffsets ?? findBody(table, 'stco'), findBody(table, 'stsz'), findBody(table, 'stsc')].map((body) =>
    viewOf(body ?? new Uint8Array()),
  );
  const [commonSize, sampleCount] = [sizes.getUint32(4), sizes.getUint32(8)];
  const chunks = [];
  let [run, sample] = [0, 0];
  for (let chunk = 0; chunk < offsets.getUint32(4); chunk++) {
    // A run has the number of its first chunk, counted from 1, and how many samples each of its chunks has.
    if (run + 1 < runs.getUint32(4) && runs.getUint32(8 + 12 * (run + 1)) === chunk + 1) run++;
    const end = Math.min(sampleCount, sample + runs.getUint32(12 + 12 * run));
    let length = commonSize * (end - sample);
    for (; !commonSize && sample < end; sample++) length += sizes.getUint32(12 + 4 * sample);
    sample = end;
    chunks.push({ at: longOffsets ? Number(offsets.getBigUint64(8 + 8 * chunk)) : offsets.getUint32(8 + 4 * chunk), length });
  }
  return chunks;
}

/** Lists the formats of a track's samples. @param {Bytes} table the body of its `stbl` */
export const listFormats = (table) => splitBoxes(findBody(table, 'stsd')?.subarray(8) ?? new Uint8Array());

/** Adds up the sizes of a fragment's samples. Flags say which fields are present. @param {Bytes} fragment the body of a `moof` */
function measureFragment(fragment) {
  const skip = (/** @type {number} */ flags) => 4 * flags.toString(2).replaceAll('0', '').length;
  let [length, commonSize] = [0, 0];
  for (const { type, body } of splitBoxes(fragment).flatMap((box) => (box.type === 'traf' ? splitBoxes(box.body) : []))) {
    const view = viewOf(body);
    const flags = view.getUint32(0);
    if (type === 'tfhd') commonSize = flags & 0x10 ? view.getUint32(8 + skip(flags & 0xb) + skip(flags & 1)) : 0;
    if (type !== 'trun') continue;
    const [count, first, step] = [view.getUint32(4), 8 + skip(flags & 0x105), skip(flags & 0xf00)];
    if (flags & 0x200) for (let sample = 0; sample < count; sample++) length += view.getUint32(first + step * sample);
    else length += count * commonSize;
  }
  return length;
}

/**
 * Lists the *gaps* of a file: the bytes among its frames that no track lists. Throws if the file has anything but boxes.
 * @param {Blob} file @param {(box: Box) => unknown} [onBox] gets each box at the top, except those with the frames
 */
export async function findGaps(file, onBox) {
  const listed = [{ at: file.size, length: 0 }];
  let fragmentBytes = 0;
  for (let at = 0, count = 0; at < file.size; count++) {
    const { type, length, headerLength } = readHeader(await readBytes(file, at, LONG_HEADER), file.size - at);
    if (count === TOP_BOXES_MAX || length < headerLength) throw new RangeError('the file has too many parts, or one that is no box');
    listed.push({ at, length: type === 'mdat' ? headerLength + fragmentBytes : length });
    if (type !== 'mdat') {
      const [box] = splitBoxes(await readBytes(file, at, Math.min(length, BYTES_MAX)));
      onBox?.(box);
      fragmentBytes = type === 'moof' ? measureFragment(box.body) : 0;
      for (const track of type === 'moov' ? splitBoxes(box.body) : []) {
        const table = track.type === 'trak' && findBody(track.body, 'mdia', 'minf', 'stbl');
        for (const chunk of table ? listChunks(table) : []) listed.push(chunk);
      }
    }
    at += length;
  }
  const gaps = [];
  let end = 0;
  for (const { at, length } of listed.sort((a, b) => a.at - b.at)) {
    if (at > end) gaps.push({ at: end, length: at - end });
    end = Math.max(end, at + length);
  }
  if (gaps.length > TOP_BOXES_MAX) throw new RangeError('the file has too many gaps');
  return gaps;
}
