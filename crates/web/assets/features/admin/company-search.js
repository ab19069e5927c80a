// @ts-check
// Finds people by their company accounts, which `people` does not search. Pure.

import { fold } from '../../store/names.js';
import { submit } from '../../store/requests.js';

/** @import { Session } from '../../connection/session.js' */

/** A page has a hundred people. */
const PAGES_MAX = 100;

/** Fetches the company account of each linked person. @param {Session} session @returns {Promise<Map<string, string>>} */
export async function fetchCompanyNames(session) {
  const companyNames = new Map();
  let next = '';
  for (let page = 0; page < PAGES_MAX && (next || !page); page++) {
    const people = await submit(session, ['people', next && `>${next}`]);
    const names = people.data.filter(([word]) => word === 'person').map(([, name]) => name);
    const { data } = names.length ? await submit(session, ['traits', ...names]) : people;
    for (const [word, name, , , companyName] of data) if (word === 'company') companyNames.set(name, companyName);
    next = people.fields?.[3] ?? '';
  }
  return companyNames;
}

/** Lists the people whose company account contains a text. @param {Map<string, string>} companyNames @param {string} typed */
export const findByCompanyName = (companyNames, typed) =>
  [...companyNames].filter(([, companyName]) => fold(companyName).includes(fold(typed.trim()))).map(([name]) => name);
