// @ts-check
// Chooses the colours of avatars. They follow from the account names alone, so a person looks the same on every device. Pure.

import { hashOf } from '../connection/wire.js';

const HUES = 8;
/** Each hue comes in these tones: its lightness and chroma, a turn of the hue, and the colour of the initials. */
const TONES = [
  { shade: '.53 .16', turn: 25, ink: '#fff' },
  { shade: '.83 .12', turn: 5, ink: '#1a1a1a' },
  { shade: '.39 .1', turn: 47, ink: '#fff' },
];
const PALETTE = TONES.flatMap(({ shade, turn, ink }) =>
  Array.from({ length: HUES }, (_, at) => ({ ground: `oklch(${shade} ${turn + (at * 360) / HUES})`, ink })),
);
/** This step reaches every colour, and leads to another hue and tone. */
const STEP = 11;

/** @param {string} name */
const preferredBy = (name) => (hashOf(name, 9973) * STEP) % PALETTE.length;

/**
 * Returns the function that gives an account's colour. As long as the palette lasts, no two people of the team get the same one.
 * @param {Iterable<string>} team
 */
export function assignColours(team) {
  /** @type {Map<number, string>} */
  const owners = new Map();
  const displaced = [];
  for (const name of team) {
    if (owners.has(preferredBy(name))) displaced.push(name);
    else owners.set(preferredBy(name), name);
  }
  for (const name of displaced.slice(0, PALETTE.length - owners.size)) {
    let at = preferredBy(name);
    while (owners.has(at)) at = (at + STEP) % PALETTE.length;
    owners.set(at, name);
  }
  const assigned = new Map([...owners].map(([at, name]) => [name, at]));
  return (/** @type {string} */ name) => PALETTE[assigned.get(name) ?? preferredBy(name)];
}
