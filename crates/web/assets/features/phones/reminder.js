// @ts-check
// Asks a person in a schedule once to add a phone, and reminds them in the sidebar while they are on call without one. The
// address `#/phone`, to which `@pager` links, opens the guide.

import { viewIn } from '../../connection/wire.js';
import { $ } from '../../widgets/dom.js';
import { openPhoneGuide } from './guide.js';
import { lacksPhone } from './reach.js';

/** Returns the function that draws both. @param {Talk} talk @param {Acts} acts */
export function setUpPhoneReminder(talk, acts) {
  function dismiss() {
    talk.keep.set('phoneOfferedTo', talk.me);
    acts.changed();
  }
  $('phonelater').onclick = dismiss;
  $('phonenow').onclick = $('nophone').onclick = () => {
    dismiss();
    openPhoneGuide(talk);
  };
  return function draw() {
    if (talk.isIn && viewIn(location.hash)[0] === 'phone') {
      history.replaceState({ of: talk.me }, '', location.pathname);
      openPhoneGuide(talk);
    }
    const lacking = talk.schedule.inUse.filter(([, { reach }]) => lacksPhone(reach, talk.me));
    // A page needs the space, and one question at a time is enough.
    const isCrowded = !$('incidents').hidden || Boolean($('notifyoffer'));
    $('phoneoffer').hidden = !lacking.length || isCrowded || talk.keep.get('phoneOfferedTo') === talk.me;
    $('nophone').hidden = !lacking.some(([, { order }]) => order[0]?.name === talk.me);
  };
}
