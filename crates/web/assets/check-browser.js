// @ts-check
// Names the supported browsers in one that is too old. Such a browser may not even parse main.js, so this is a script of its own, in ES5.

(function () {
  function isSupported() {
    // An old engine throws here, as it does when it parses the web client's regexes.
    new RegExp('(?<!a)\\p{L}', 'u');
    return (
      'timeout' in AbortSignal &&
      'showModal' in HTMLDialogElement.prototype &&
      'toSorted' in Array.prototype &&
      'role' in Element.prototype &&
      CSS.supports('selector(:has(a))') &&
      CSS.supports('color', 'oklch(50% 0.1 0)')
    );
  }

  try {
    if (isSupported()) return;
    // eslint-disable-next-line no-unused-vars -- ES5 requires the name.
  } catch (error) {
    // A missing class means the same as a missing method.
  }
  /** @type {HTMLElement} */ (document.getElementById('unsupported')).removeAttribute('hidden');
})();
