// @ts-check
// The icons of the interface, as strokes on a grid of 20 by 20.

/** @import { Texts } from '../connection/wire.js' */

const SVG = 'http://www.w3.org/2000/svg';

/** @type {Texts} */
const PATHS = {
  alarm: 'M5.5 14v-4a4.5 4.5 0 0 1 9 0v4M3.5 14h13v3h-13zM10 1.5V3M3 4.5l1.2 1.1M17 4.5l-1.2 1.1',
  attach: 'M16.5 9.5l-6 6a4.2 4.2 0 0 1-6-6l6.3-6.3a2.8 2.8 0 0 1 4 4l-6.2 6.2a1.4 1.4 0 0 1-2-2l5.4-5.4',
  back: 'M12.5 4l-6 6 6 6',
  bell: 'M5 8a5 5 0 0 1 10 0c0 4 1.5 6 1.5 6h-13s1.5-2 1.5-6M8.5 17h3',
  check: 'M4 10.5l4 4 8-9',
  clock: 'M10 2.5a7.5 7.5 0 1 0 .01 0M10 6v4.3l2.8 1.7',
  close: 'M5 5l10 10M15 5L5 15',
  copy: 'M7 7h10v10H7zM13 7V3H3v10h4',
  down: 'M6 8l4 4 4-4',
  edit: 'M3 17l1-4 9.5-9.5a2.1 2.1 0 0 1 3 3L7 16zM12 5l3 3',
  file: 'M11.5 2.5h-7v15h11v-11zM11.5 2.5v4h4M7.5 11h5M7.5 14h5',
  hash: 'M8.2 3.5l-1.6 13M13.4 3.5l-1.6 13M4 7.5h12.5M3.5 12.5H16',
  help: 'M10 2.5a7.5 7.5 0 1 0 .01 0M7.8 8a2.2 2.2 0 1 1 3.3 1.9c-.7.4-1.1.8-1.1 1.5M10 14v.1',
  link: 'M8 12l4-4M9 5.5l1.2-1.2a3.9 3.9 0 0 1 5.5 5.5L14.5 11M11 14.5l-1.2 1.2a3.9 3.9 0 0 1-5.5-5.5L5.5 9',
  lock: 'M5.5 9h9a1 1 0 0 1 1 1v6a1 1 0 0 1-1 1h-9a1 1 0 0 1-1-1v-6a1 1 0 0 1 1-1M7 9V6a3 3 0 0 1 6 0v3',
  menu: 'M4.5 9.5v1M10 9.5v1M15.5 9.5v1',
  moon: 'M17 11.5A7.2 7.2 0 1 1 8.5 3a6 6 0 0 0 8.5 8.5',
  next: 'M7.5 4l6 6-6 6',
  people: 'M7.5 3.5a3 3 0 1 0 .01 0M2 16.5a5.5 4.5 0 0 1 11 0M13 3.7a3 3 0 0 1 0 5.6M15 12.5a5 4.5 0 0 1 3 4',
  paused: 'M7.5 3.7A5 5 0 0 1 15 8c0 1.2.1 2.2.3 3M13.5 14h-10S5 12 5 8c0-.7.1-1.4.4-2M8.5 17h3M3 3l14 14',
  pin: 'M7 3h6M8 3v5l-3 4h10l-3-4V3M10 12v5.5',
  plus: 'M10 4v12M4 10h12',
  react: 'M17 10a7.5 7.5 0 1 1-7-7M6.5 12.5a3.6 3.6 0 0 0 6 0M7 8.5v.2M12 8.5v.2M15.5 2v5M13 4.5h5',
  reply: 'M8 4L3 9l5 5M3 9h8a6 6 0 0 1 6 6v1',
  search: 'M13.5 13.5l4 4M9 3a6 6 0 1 0 .01 0',
  send: 'M3 3l15 7-15 7 2.5-7zM5.5 10H11',
  smile: 'M10 2.5a7.5 7.5 0 1 0 .01 0M7 12a3.6 3.6 0 0 0 6 0M7.5 8v.2M12.5 8v.2',
  star: 'M10 2.5l2.3 4.9 5.3.7-3.9 3.7 1 5.3-4.7-2.6-4.7 2.6 1-5.3-3.9-3.7 5.3-.7z',
  thread: 'M3 3.5h14v10.5H9l-3.5 3v-3H3zM6.5 7h7M6.5 10.5h4',
  trash: 'M3.5 5.5h13M7.5 5.5V3h5v2.5M5 5.5l.8 11.5h8.4L15 5.5M8.5 9v5M11.5 9v5',
  unread: 'M11.5 5h-9v11h14V10M2.5 5l7 6 3-2.5M16 2.5a2.2 2.2 0 1 0 .01 0',
  up: 'M6 12l4-4 4 4',
  warning: 'M10 3l8 14H2zM10 8.5v3.5M10 14.4v.1',
};

/** Adds the icons of a feature. @param {Texts} paths */
export const defineIcons = (paths) => Object.assign(PATHS, paths);

/** Creates an icon. Screen readers skip it, unless it has a `label`. @param {string} name @param {string} [label] */
export function icon(name, label) {
  const svg = document.createElementNS(SVG, 'svg');
  svg.setAttribute('viewBox', '0 0 20 20');
  svg.classList.add(`icon-${name}`);
  svg.appendChild(document.createElementNS(SVG, 'path')).setAttribute('d', PATHS[name]);
  if (label) {
    svg.setAttribute('role', 'img');
    svg.setAttribute('aria-label', label);
  } else {
    svg.setAttribute('aria-hidden', 'true');
  }
  return svg;
}

/** Puts its icon into each element of `index.html` that names one in `data-icon`. */
export function addIcons() {
  for (const element of document.querySelectorAll('[data-icon]')) element.prepend(icon(`${element.getAttribute('data-icon')}`));
}
