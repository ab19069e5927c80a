// @ts-check
// Draws a person's name. A display name never appears without the account name, unless it spells it, and the two cannot reorder each other.

/** @param {string} className @param {string} text */
const isolate = (className, text) => Object.assign(document.createElement('bdi'), { className, textContent: text });

/**
 * Fills `element` with the names of a person, unless it already shows them. If space is short, only the display name is cut off.
 * @template {HTMLElement} T @param {T} element @param {{ name: string, displayName?: string }} person
 */
export function drawName(element, { name, displayName }) {
  if (element.textContent === (displayName ? `${displayName} @${name}` : name)) return element;
  element.classList.toggle('person', Boolean(displayName));
  if (!displayName) {
    element.replaceChildren(name);
    return element;
  }
  const handle = Object.assign(isolate('handle', '@'), { dir: 'ltr' });
  const words = displayName.toLowerCase().split(' ');
  handle.classList.toggle('repeated', name === words[0] || name === words.join('.'));
  handle.append(isolate('', name));
  element.replaceChildren(isolate('display', displayName), ' ', handle);
  return element;
}
