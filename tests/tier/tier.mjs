// @ts-check
// `PLAINSONG_TIER` for the JavaScript tests. mod.rs describes the tiers.

import assert from 'node:assert/strict';

const tier = process.env.PLAINSONG_TIER ?? 'quick';
assert.ok(['quick', 'ci', 'full'].includes(tier), `PLAINSONG_TIER is "${tier}"; use quick, ci or full`);

export const IS_FULL = tier === 'full';
/** The options of a test that is reported as skipped in the other tiers. */
export const FULL_ONLY = { skip: !IS_FULL && 'nightly: set PLAINSONG_TIER=full' };
