// @ts-check
// Avatars: a person's picture, or else their initials on a colour. Any view can create one, and all are updated here when those arrive.

import { PAGER } from '../connection/wire.js';
import { assignColours } from './colours.js';
import { icon } from './icons.js';
import { hasChanged } from '../store/inputs.js';

/** @import { Store } from '../store/store.js' */

/** What follows a name, such as pronouns or a job title. */
const REMARK = /\s*[(|[].*|\s[-–—·/]\s.*/;

/** @type {(name: string) => string} */
let displayNameOf = () => '';
/**
 * `find` returns the URL of a person's picture, or an empty string. `list` returns all that it depends on.
 * @type {{ find(name: string): string, list(): unknown }}
 */
let faces = { find: () => '', list() {} };
let colourOf = assignColours([]);
/** The accounts from which the colours were assigned. @type {ReadonlySet<string> | undefined} */
let team;

/** @param {typeof faces} source */
export function useFaces(source) {
  faces = source;
}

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

/** @param {HTMLElement} element @param {string} src */
function paintFace(element, src) {
  if ((element.firstElementChild?.getAttribute('src') ?? '') === src) return;
  element.classList.toggle('has-face', Boolean(src));
  element.replaceChildren(...(src ? [Object.assign(new Image(), { src, alt: '' })] : []));
}

/** @param {HTMLElement} element */
function paint(element) {
  const { dataset, style } = element;
  const name = `${dataset.account}`;
  paintFace(element, faces.find(name));
  const initials = initialsOf(displayNameOf(name) || name);
  const { ground, ink } = colourOf(name);
  if (dataset.initials !== initials) dataset.initials = initials;
  if (style.getPropertyValue('--avatar') === ground) return;
  style.setProperty('--avatar', ground);
  style.color = ink;
}

/** Updates all avatars of the page, if the team or a name has changed. @param {Pick<Store, 'directory' | 'people'>} store */
export function drawAvatars(store) {
  displayNameOf = (name) => store.people.get(name).displayName;
  if (!hasChanged(document, [store.directory.people, store.people.names, faces.list()])) return;
  if (team !== store.directory.people) {
    team = store.directory.people;
    colourOf = assignColours(team);
  }
  for (const element of document.querySelectorAll('.avatar[data-account]')) paint(/** @type {HTMLElement} */ (element));
}
