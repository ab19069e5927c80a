// @ts-check
// A field with an ordered list of people or rooms, which the forms of the rotation and of the escalation share.

import { avatar } from '../../widgets/avatar.js';
import { all, button, el, said, sync } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';

/**
 * A list that can be reordered, and a choice of what to add.
 * @param {string[]} names is changed in place
 * @param {{ label: string, addLabel: string, makeOptions: () => HTMLElement[] }} choices the first option is the choice's placeholder
 * @param {() => void} changed is called after a move or a removal. An addition causes the event `change`
 */
export function orderField(names, { label, addLabel, makeOptions }, changed) {
  const list = el('ol', { className: 'order', ariaLabel: label });
  const add = el('select', { ariaLabel: addLabel });

  /** @param {string} name @param {number} step */
  function move(name, step) {
    const at = names.indexOf(name);
    if (!names[at + step]) return;
    [names[at], names[at + step]] = [names[at + step], name];
    const focused = all(':focus', list);
    draw();
    changed();
    focused[0]?.focus();
  }

  /** @param {string} name */
  function remove(name) {
    names.splice(names.indexOf(name), 1);
    draw();
    changed();
    add.focus();
  }

  /** @param {{ key: string }} entry */
  function makeRow({ key }) {
    const tool = (/** @type {string} */ sign, /** @type {string} */ label, /** @type {() => void} */ onclick) =>
      button(icon(sign), { className: 'icon', ariaLabel: label, title: label, onclick });
    const tools = [
      tool('up', `Move ${key} up`, () => move(key, -1)),
      tool('down', `Move ${key} down`, () => move(key, 1)),
      tool('close', `Remove ${key}`, () => remove(key)),
    ];
    const isRoom = key.startsWith('#');
    return el('li', {}, isRoom ? icon('alarm') : avatar(key), said('span', 'name', isRoom ? `On call in ${key}` : key), ...tools);
  }

  function draw() {
    sync(
      list,
      names.map((key) => ({ key })),
      makeRow,
      (row, { key }) => {
        row.children[2].ariaDisabled = `${key === names[0]}`;
        row.children[3].ariaDisabled = `${key === names.at(-1)}`;
      },
    );
    add.replaceChildren(...makeOptions());
  }

  add.onchange = () => {
    if (add.value) names.push(add.value);
    draw();
  };
  draw();
  return [list, add];
}
