// @ts-check
// Shows the pictures in the conversation, and the large view of one.

import { closeOnBack } from '../../widgets/close-on-back.js';
import { $, all, button, el, put } from '../../widgets/dom.js';
import { inside } from '../../connection/wire.js';

/** @import { Transfer } from '../../connection/transfer.js' */
/** @import { Needs } from './index.js' */
/** @import { Attached } from '../../store/item-types.js' */
/** @import { Row } from '../../widgets/dom.js' */
/** @import { Gallery } from '../../widgets/panes.js' */

/** A picture with more bytes is loaded only on a click. Photos are shrunk to less. */
export const HEAVY = 2 * 1024 * 1024;
/** A picture that is more than so many times as high as wide is scrolled in the large view, because it would be too narrow to read. */
export const TALL = 2.5;
/** A picture that is in view for less is only passed by. */
const GLANCE = 100;
/** So many pictures stay loaded when they are out of view. */
const LOADED = 30;
/** No preview is larger, because it is one segment of a JPEG file. */
const SEGMENT_BYTES = 64 * 1024;

/** @param {string} type */
export const isPicture = (type) => /^image\/(png|jpeg|gif|webp|avif)$/.test(type);

/**
 * @param {Needs} needs @param {Transfer['download']} download
 * @param {(name: string, blob: Blob) => void} save
 */
export function setUpPictures(needs, download, save) {
  /** Pictures that are loaded, and what releases them. @type {Map<Element, () => void>} */
  const loaded = new Map();
  const dialog = $('picture');
  const [large] = /** @type {HTMLImageElement[] & Row[]} */ (all('img', dialog));
  /** Ends the request for the large picture. */
  let wanted = new AbortController();
  /** The message whose picture the large view shows. */
  let enlarged = 0;

  /** Downloads a picture, and keeps it. @type {typeof download} */
  async function load(id, options) {
    const found = await download(id, options);
    if (typeof found !== 'string' && !needs.logs.erased.includes(id)) needs.pictures.set(id, found);
    return found;
  }

  /** @param {HTMLImageElement} image */
  function empty(image) {
    URL.revokeObjectURL(image.src);
    image.removeAttribute('src');
  }

  /** @param {Gallery} pane @param {number} id @param {Blob} [known] the preview or the whole file */
  async function enlarge(pane, id, known = needs.pictures.get(id)) {
    const fileOf = (/** @type {number} */ of) => pane.log?.about.get(of)?.file;
    const ids = pane.log?.lines.map((line) => line.id).filter((one) => isPicture(`${fileOf(one)?.type}`)) ?? [];
    const name = fileOf(id)?.name ?? '';
    for (const [side, other] of Object.entries({ previous: ids.findLast((one) => one < id), next: ids.find((one) => one > id) })) {
      // A button that is disabled would lose the focus, and the dialog its keys.
      Object.assign($(side), { ariaDisabled: `${!other}`, onclick: () => other && enlarge(pane, other) });
    }
    wanted.abort();
    const { signal } = (wanted = new AbortController());
    empty(large);
    put($('picturename'), (large.alt = name));
    $('save').onclick = null;
    if (!dialog.open) {
      dialog.showModal();
      closeOnBack(dialog);
    }
    enlarged = id;
    if (known) large.src = URL.createObjectURL(known);
    // A photo comes without its preview, so it has fewer bytes than its message says.
    const found = known && (known.size > SEGMENT_BYTES || known.size === fileOf(id)?.bytes) ? known : await load(id, { signal });
    if (signal.aborted) return;
    if (typeof found === 'string') return needs.showNotice(found);
    if (found !== known) {
      URL.revokeObjectURL(large.src);
      large.src = URL.createObjectURL(found);
    }
    $('save').onclick = () => save(name, found);
  }

  large.onload = () => dialog.classList.toggle('tall', large.naturalHeight > TALL * large.naturalWidth);
  dialog.onkeydown = ({ key }) => ({ ArrowLeft: $('previous'), ArrowRight: $('next') })[key]?.click();
  dialog.onclose = () => {
    wanted.abort();
    empty(large);
  };

  /**
   * A box that has its size before the picture is there. `row` offers it as a file.
   * @param {Gallery} pane @param {number} id @param {Attached} file @param {string} size @param {(Node | string)[]} row
   */
  function show(pane, id, { type, name, bytes }, size, row) {
    const image = el('img', { alt: name });
    const opener = button(image, { className: 'face', title: name });
    const place = el('div', { className: 'file picture' }, opener);
    let isWanted = bytes <= HEAVY || Boolean(needs.pictures.get(id));
    /** @type {Blob | undefined} */
    let blob;
    /** Ends the request that is on its way. @type {AbortController | undefined} */
    let asked;
    const release = () => {
      empty(image);
      blob = undefined;
      loaded.delete(place);
    };
    const onclick = () => {
      isWanted = true;
      fetchPicture();
      opener.focus();
    };
    const fetchPicture = async () => {
      if (asked || blob || !isWanted) return;
      const { signal } = (asked = new AbortController());
      if (!opener.isConnected) place.replaceChildren(opener);
      const cached = needs.pictures.get(id);
      if (!cached) await new Promise((next) => setTimeout(next, GLANCE));
      const found = cached ?? (await load(id, { signal, wantsPreview: type === 'image/jpeg' }));
      if (signal.aborted) return;
      asked = undefined;
      if (typeof found === 'string') return place.replaceChildren(`${inside(name)}: ${found} `, button('Try again', { onclick }));
      image.src = URL.createObjectURL((blob = found));
      loaded.set(place, release);
    };
    if (!isWanted) place.replaceChildren(button(`${inside(name)}, ${size}\nLoad the picture`, { className: 'face', onclick }));
    opener.onclick = () => blob && enlarge(pane, id, needs.pictures.get(id) ?? blob);
    // A long picture shows its top, because the whole of it would be a thin strip.
    image.onload = () => image.classList.toggle('long', image.naturalHeight > TALL * image.naturalWidth);
    // The browser does not know the format, or the file is damaged.
    image.onerror = () => place.replaceChildren(...row);
    new IntersectionObserver(
      (seen) => {
        if (seen.at(-1)?.isIntersecting) return fetchPicture();
        // A slow line is for the pictures in view.
        asked?.abort();
        asked = undefined;
        if (loaded.size > LOADED) loaded.get(place)?.();
      },
      { root: pane.part('log') },
    ).observe(place);
    return place;
  }

  /** Releases pictures that have left the page, or whose message is erased. */
  function tidy() {
    loaded.forEach((release, place) => place.isConnected || release());
    if (dialog.open && needs.logs.erased.includes(enlarged)) dialog.close();
  }
  return { show, tidy };
}
