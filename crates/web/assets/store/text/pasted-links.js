// @ts-check
// Keeps the addresses of links in a text that was copied from a page, whose plain form has only their words. Pure.

/** The longest text that a link may have in `[text](url)`. */
const LABEL_MAX = 200;

/** A link of the page. `offset` counts the characters before it that are no white space. @typedef {{ words: string, url: string, offset: number }} PastedLink */

/** White space is all that the two forms of a text are expected to differ in. @param {string} text */
export const squeeze = (text) => text.replace(/\s+/g, '');

/** @param {string} words @param {string} url */
function writeLink(words, url) {
  if (words.length > LABEL_MAX || /[[\]\n]/.test(words)) return `${words} (${url})`;
  return `[${words}](${url.replaceAll('(', '%28').replaceAll(')', '%29')})`;
}

/** Whether a link adds an address. Words that are its address do not, and neither do rooms and people. @param {PastedLink} link @param {string} text */
function addsAddress({ words, url }, text) {
  const bare = url.replace(/^https?:\/\/|\/$/gi, '');
  return /^https?:\/\/\S+$/i.test(url) && /^[^#@]/.test(squeeze(words)) && !text.includes(bare);
}

/** Writes the links into the plain text, as `[words](url)`. @param {string} text @param {PastedLink[]} links are in their order */
export function withLinks(text, links) {
  const squeezed = squeeze(text);
  const positions = Array.from(text.matchAll(/\S/g), ({ index }) => index);
  let result = '';
  let copied = 0;
  let searched = 0;
  for (const link of links.filter((one) => addsAddress(one, text))) {
    const words = squeeze(link.words);
    // The plain form may have more, such as bullets, or less, such as hidden text.
    const expected = squeezed.indexOf(words, Math.max(searched, link.offset));
    const found = expected < 0 ? squeezed.indexOf(words, searched) : expected;
    if (found < 0) continue;
    searched = found + words.length;
    const end = positions[searched - 1] + 1;
    result += text.slice(copied, positions[found]) + writeLink(text.slice(positions[found], end), link.url);
    copied = end;
  }
  return result + text.slice(copied);
}
