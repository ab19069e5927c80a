// @ts-check
// Gives a dialog that fills the window an entry in the browser's history, so that *Back* closes it and does not leave the chat behind it.

/** Call it when the dialog has been opened. @param {HTMLDialogElement} dialog */
export function closeOnBack(dialog) {
  const address = location.href;
  // The entries of earlier dialogs, also from before a reload, may still be in the history.
  const entry = performance.timeOrigin + performance.now();
  history.pushState({ ...history.state, dialog: entry }, '');

  /** @param {PopStateEvent} event */
  function onTravel(event) {
    // The router would scroll to the message that the address names.
    if (location.href === address) event.stopImmediatePropagation();
    dialog.close();
  }

  function onClose() {
    if (history.state?.dialog === entry) history.back();
    else removeEventListener('popstate', onTravel, { capture: true });
  }

  addEventListener('popstate', onTravel, { capture: true, once: true });
  dialog.addEventListener('close', onClose, { once: true });
}
