// Kills the upgrade of doubled-prices.mjs at random moments, and checks after each kill that the database is whole. `SEED` selects the moments.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { generator } from '../js/support/random.mjs';
import { PAGE_ITEMS, wholeAt } from './doubled-prices.mjs';
import { scaled } from './scale.mjs';

/** Either exceeds the write buffer, so that an attempt writes segments. */
export const DATA = scaled({ count: 400, bytes: 6_000 }, { count: 50_000, bytes: 200 });
export const CACHE_BYTES = 2 ** 20;
export const LAST_PAGE = DATA.count / PAGE_ITEMS - 1;
const KILLS = scaled(2, 20);
/** These follow the return of `upgrade`, so they race with its commit. */
const LATE_KILLS = scaled(1, 5);
const DELAY_MS_MAX = 30;

/**
 * @param {object} host
 * @param {() => Promise<void>} host.fill creates version 1
 * @param {(version: number, page?: number) => Promise<boolean>} host.start starts `reportingUpgrade()`, and resolves with its report
 * @param {(round: number) => Promise<void>} host.kill
 * @param {(version?: number) => Promise<object>} host.census opens the database with that version, which may upgrade it
 */
export async function killUpgrades(t, host) {
  const { next: random } = generator(Number(process.env.SEED ?? 0));
  const pages = [LAST_PAGE, ...Array.from({ length: KILLS - 1 }, () => Math.floor(random() * LAST_PAGE))];
  const counts = { inside: 0, afterSegments: 0, afterCommit: 0 };
  let version = 1;
  await host.fill();
  for (const [round, page] of [...pages, ...Array(LATE_KILLS)].entries()) {
    const hasSegments = await host.start(version + 1, page);
    await sleep(random() * DELAY_MS_MAX);
    await host.kill(round);
    // The previous release must open, unless the commit may have won.
    const found = await host.census(page === undefined ? undefined : version);
    if (found.version === version + 1) {
      version += 1;
      counts.afterCommit += 1;
    } else {
      counts.inside += 1;
      counts.afterSegments += Number(hasSegments);
    }
    assert.deepEqual(found, wholeAt(version, DATA.count), `after kill ${round}, at page ${page}`);
  }
  t.diagnostic(`kills: ${JSON.stringify(counts)}`);
  assert.ok(counts.inside >= KILLS && counts.afterSegments >= KILLS / 4, JSON.stringify(counts));
  for (const _ of ['upgrades', 'reopens']) assert.deepEqual(await host.census(version + 1), wholeAt(version + 1, DATA.count));
}
