// @ts-check
// The parts of the account's dialog for the status, picture, display name, pauses, quiet hours and password resets, and their notices.

import { inside } from '../../connection/wire.js';
import { showRequestForm, textField } from '../../widgets/forms.js';
import { $, counting, el, put, sync } from '../../widgets/dom.js';
import { describePause, tomorrowMorning } from '../../store/people/quiet-hours.js';
import { cropFace } from './crop.js';
import { askForStatus } from './status-form.js';
import { NO_STATUS, readOwnStatus, saveOwnStatus } from './status.js';

/** @import { Needs } from './index.js' */
/** @import { Profile } from '../../store/people/profile.js' */

const ownZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

/** Says who reset the password, and when. @param {{ by: string, time: number }} reset */
function describeReset({ by, time }) {
  const when = new Date(time).toLocaleString('en-GB', { dateStyle: 'long', timeStyle: 'short' });
  return by === '@operator'
    ? `The operator reset your password on ${when}.`
    : `Your password was reset on ${when}, with a link from the admin ${inside(by)}.`;
}

/** Words the banner about new resets, which has room for only the newest. @param {{ by: string, time: number }[]} resets */
function announceResets(resets) {
  const newest = resets.at(-1);
  if (!newest) return '';
  const others = resets.length > 1 ? ` Your settings list ${counting(resets.length - 1, 'earlier reset')}.` : '';
  // Nobody asks for a welcome link.
  const deed = newest.by === '@operator' ? 'ask for this' : 'use that link yourself';
  return `${describeReset(newest)}${others} If you did not ${deed}, tell the operator of this server.`;
}

/** Says why notifications are held back now, or returns an empty string. @param {Profile} profile @param {number} now */
function describeOwnPause(profile, now) {
  const { quietHours } = profile;
  if (profile.pausedUntil > now || !quietHours || !profile.isPaused(now)) return describePause(profile, now);
  return `Quiet hours until ${quietHours.until}${quietHours.zone === ownZone() ? '' : ` (${quietHours.zone})`}`;
}

/** @param {Needs} needs */
function askForDisplayName(needs) {
  const { row, input } = textField('Display name', { value: needs.profile.displayName, autocomplete: 'name', dir: 'auto' });
  const note = `Others see it next to your account name, ${inside(`@${needs.me}`)}, which stays the same. Leave it empty to show only that.`;
  showRequestForm('Edit your display name', 'Save', [el('p', { className: 'hint' }, note), row], () =>
    needs.profile.setDisplayName(input.value),
  );
  input.select();
}

/** @param {Needs} needs */
function askForQuietHours(needs) {
  const { from = '22:00', until = '07:00' } = needs.profile.quietHours ?? {};
  const start = textField('From', { type: 'time', value: from, required: true });
  const end = textField('Until', { type: 'time', value: until, required: true });
  const zone = ownZone();
  const note = el('p', { className: 'hint' }, `Notifications are paused every day between these times, in the time zone ${zone}.`);
  const save = () => needs.profile.setQuietHours({ from: start.input.value, until: end.input.value, zone });
  showRequestForm('Quiet hours', 'Save', [note, el('div', { className: 'pair' }, start.row, end.row)], save);
}

/** Returns the function that draws the settings and the notices. @param {Needs} needs */
export function setUpProfileSettings(needs) {
  const { changed, showNotice } = needs;
  $('editstatus').onclick = () => askForStatus(needs);
  $('chooseface').onclick = () => $('facefile').click();
  $('facefile').onchange = async () => {
    const file = $('facefile').files?.[0];
    if (file) showNotice(await cropFace(needs, file));
    $('facefile').value = '';
  };
  $('editname').onclick = () => askForDisplayName(needs);
  $('editquiet').onclick = () => askForQuietHours(needs);
  $('pausehour').onclick = async () => showNotice(await needs.profile.pause('1h'));
  $('pauseday').onclick = async () => showNotice(await needs.profile.pause(new Date(tomorrowMorning(Date.now())).toISOString()));
  // These buttons disappear, so each passes the focus on.
  $('clearstatus').onclick = async () => {
    $('editstatus').focus();
    showNotice(await saveOwnStatus(needs, NO_STATUS));
  };
  $('removeface').onclick = async () => {
    $('chooseface').focus();
    showNotice((await needs.outbox.submit({ kind: 'face', chat: needs.me })).problem);
  };
  $('resume').onclick = async () => {
    $('pausehour').focus();
    showNotice(await needs.profile.pause(''));
  };
  $('endquiet').onclick = async () => {
    $('editquiet').focus();
    showNotice(await needs.profile.setQuietHours(null));
  };
  $('paused').onclick = () => $('me').click();
  $('resetseen').onclick = () => {
    needs.profile.dismissResets();
    changed();
  };

  return function draw() {
    const { profile } = needs;
    const now = Date.now();
    const pause = describeOwnPause(profile, now);
    $('paused').hidden = !pause;
    put($('paused').lastChild, pause);
    const unseen = profile.unseenResets(now);
    $('resetnotice').hidden = !unseen.length;
    put($('resetnotice').firstChild, announceResets(unseen));
    if (!$('account').open) return;

    put($('ownstatus'), needs.availability.describe(needs.me) || 'Such as a meeting or a holiday');
    $('clearstatus').hidden = !readOwnStatus(needs).text;
    $('removeface').hidden = !needs.people.get(needs.me).picture;
    put($('ownname'), profile.displayName || 'None yet');
    put($('pausestate'), pause ? `${pause}.` : '');
    $('resume').hidden = profile.pausedUntil <= now;
    const { quietHours } = profile;
    put($('quietstate'), quietHours ? `Every day from ${quietHours.from} to ${quietHours.until} (${quietHours.zone})` : 'Off');
    $('endquiet').hidden = !quietHours;
    $('resetrow').hidden = !profile.resets.length;
    sync($('resets'), profile.resets.map((reset) => ({ key: describeReset(reset) })).reverse(), ({ key }) =>
      el('li', { className: 'hint' }, key),
    );
  };
}
