// @ts-check
// Avatars: a person's initials on a colour. Any view can create one, and all are updated here when names arrive.

import { PAGER } from '../connection/wire.js';
import { assignColours } from './colours.js';
import { icon } from './icons.js';

/** What follows a name, such as pronouns or a job title. */
const REMARK = /\s*[(|[].*|\s[-–—·/]\s.*/;

/** @type {(name: string) => string} */
let displayNameOf = () => '';
let colourOf = assignColours([]);
/** The accounts from which the colours were assigned. @type {Set<string> | undefined} */
let team;

/** Returns the first letter of a name, and that of its last word: `anna.kim` gives `AK`. @param {string} name */
export function initialsOf(name) {
  const [first, ...others] = (name.replace(REMARK, '') || name).match(/\p{L}[\p{L}\p{M}'’]*|\p{N}+/gu) ?? [name];
  return [first, ...others.slice(-1)]
    .map((word) => [...word][0])
    .join('')
    .toUpperCase();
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
  element.dataset.account = name;
  paint(element);
  return element;
}

/** @param {HTMLElement} element */
function paint({ dataset, style }) {
  const name = `${dataset.account}`;
  const initials = initialsOf(displayNameOf(name) || name);
  const { ground, ink } = colourOf(name);
  if (dataset.initials !== initials) dataset.initials = initials;
  if (style.getPropertyValue('--avatar') === ground) return;
  style.setProperty('--avatar', ground);
  style.color = ink;
}

/** Updates all avatars of the page. @param {Store} talk */
export function drawAvatars(talk) {
  displayNameOf = (name) => talk.people.get(name).displayName;
  if (team !== talk.directory.people) {
    team = talk.directory.people;
    colourOf = assignColours(team);
  }
  for (const element of document.querySelectorAll('.avatar[data-account]')) paint(/** @type {HTMLElement} */ (element));
}
