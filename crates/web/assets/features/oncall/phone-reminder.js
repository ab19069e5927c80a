// @ts-check
// Asks a person in a schedule once to add a phone, and reminds them in the sidebar while they are on call without one. The
// address `#/phone`, to which `@pager` links, opens the guide.

import { viewIn } from '../../connection/wire.js';
import { $ } from '../../widgets/dom.js';
import { lacksPhone } from '../phones/reach.js';

/** @import { Needs } from './index.js' */

/**  @param {Needs} needs */
export function setUpPhoneReminder(needs) {
  function dismiss() {
    needs.keep.set('phoneOfferedTo', needs.me);
    needs.changed();
  }
  $('phonelater').onclick = dismiss;
  $('phonenow').onclick = $('nophone').onclick = () => {
    dismiss();
    needs.phones.openGuide();
  };
  function update() {
    if (needs.session.isLoggedIn && viewIn(location.hash)[0] === 'phone') {
      needs.visit(location.pathname, undefined, true);
      needs.phones.openGuide();
    }
  }

  function draw() {
    const lacking = needs.schedule.inUse.filter(([, { reach }]) => lacksPhone(reach, needs.me));
    // A page needs the space, and one question at a time is enough.
    const isCrowded = !$('incidents').hidden || Boolean($('notifyoffer'));
    $('phoneoffer').hidden = !lacking.length || isCrowded || needs.keep.get('phoneOfferedTo') === needs.me;
    $('nophone').hidden = !lacking.some(([, { order }]) => order[0]?.name === needs.me);
  }

  return { update, draw };
}
