// @ts-check
// Light and dark mode. The client follows the system until the switch is used, and again once the switch agrees with the system.

import { $, around, putAttribute } from '../widgets/dom.js';

/** @import { Keep } from '../store/keep.js' */

/** Returns the function that applies the theme. @param {Keep} keep @param {() => void} changed asks for a redraw */
export function setUpTheme(keep, changed) {
  const system = matchMedia('(prefers-color-scheme: dark)');
  const systemTheme = () => (system.matches ? 'dark' : 'light');
  const isDark = () => keep.get('theme', systemTheme()) === 'dark';

  system.addEventListener('change', changed);
  // The switch is made anew for each login.
  addEventListener('click', (event) => {
    if (!around(event, '#dark')) return;
    const theme = isDark() ? 'light' : 'dark';
    keep.set('theme', theme === systemTheme() ? undefined : theme);
    changed();
  });

  return function draw() {
    document.documentElement.classList.toggle('dark', isDark());
    document.documentElement.classList.toggle('light', !isDark());
    putAttribute($('dark'), 'aria-checked', `${isDark()}`);
  };
}
