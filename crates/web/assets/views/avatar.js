// @ts-check
// Avatars: the initials of a name on a colour. Both follow from the name alone, so a person looks the same on every device.

import { PAGER, hashOf } from '../connection/wire.js';
import { icon } from './icons.js';

/** Multiplying by this angle puts similar names far apart on the colour wheel. */
const GOLDEN_ANGLE = 137.508;

/** Returns the first letter of a name, and that of its last word: `anna.kim` gives `AK`. @param {string} name */
export function initialsOf(name) {
  const [first, ...others] = name.match(/\p{L}[\p{L}\p{M}']*|\p{N}+/gu) ?? [name];
  return [first, ...others.slice(-1)].map((word) => [...word][0]).join('').toUpperCase();
}

/** The style sheet draws the initials, so that they are neither copied nor read aloud. @param {string} name */
export function avatar(name) {
  const element = document.createElement('span');
  element.className = 'avatar';
  element.setAttribute('aria-hidden', 'true');
  if (name === PAGER) {
    element.classList.add('pager');
    element.append(icon('alarm'));
    return element;
  }
  element.dataset.initials = initialsOf(name);
  element.style.setProperty('--hue', `${Math.round(hashOf(name, 9973) * GOLDEN_ANGLE) % 360}`);
  return element;
}
