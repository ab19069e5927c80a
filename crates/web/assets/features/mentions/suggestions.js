// @ts-check
// What the message field suggests after an `@`.

import { offerTeams } from './teams.js';

/** @import { Needs } from './index.js' */
/** @import { Choice } from '../../store/text/emoji.js' */

/** @param {Needs} needs @param {string} begun @param {(choices: Choice[]) => void} show may be called again, when more is known */
export function suggestNames(needs, begun, show) {
  const everybody = needs.directory.everyone.filter((name) => name.startsWith(begun));
  /** @type {(name: string) => Choice} */
  const toChoice = (name) =>
    everybody.includes(name)
      ? [`@${name}`, 'Notifies all members']
      : [`@${name}`, needs.people.get(name).displayName, needs.profiles.availability.describe(name)];
  // A slip must not alert the whole room: `@all` and its synonyms come last.
  /** @type {Record<'people' | 'teams', Choice[]>} */
  const found = { people: [], teams: [] };
  const showFound = (/** @type {Partial<typeof found>} */ more) => {
    Object.assign(found, more);
    show([...found.people, ...found.teams, ...everybody.map(toChoice)]);
  };
  const showPeople = (/** @type {string[]} */ names) =>
    showFound({ people: names.filter((name) => !everybody.includes(name)).map(toChoice) });
  needs.search.people(begun, (names) => needs.profiles.availability.follow(names, showPeople));
  offerTeams(needs, begun, (teams) => showFound({ teams }));
}
