// Encrypted databases whose key `archive` has the fields that shipping.json lacks, with their buckets.
// `node tests/released/shipping-states.mjs NAME` wrote each NAME.json on the build of 16f3d10e, of 0.5.0 for `days`, or of its own commit for `commit`.
// They are never written again.

import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { DAY_MS, down, Site } from '../js/archive/shipping-support.mjs';
import { encryptionKey, flipBit } from '../js/support/layouts.mjs';
import { writeSite } from './shipping.mjs';

const write = (site) => site.write(1, { text: '' });

/** Each continues after the upload of one item. */
const SCENARIOS = {
  /** The fields `key`, `gap` and `extra`. Of four items, the second was written in the gap. */
  async 'shipping-gap'(site) {
    await site.reopen({ encryptionKey, archive: undefined });
    await write(site);
    await write(site);
    await site.db.compact();
    await site.reopen({ encryptionKey });
    await write(site);
    await site.db.flushArchive();
    site.bucket.before = (method, key) => method !== 'list' && key.includes('/segment/') && down();
    await assert.rejects(site.shipper.flush({ base: true }));
  },

  /** The field `days`, with two items. */
  async 'shipping-days'(site) {
    await write(await site.reopen({ encryptionKey, days: 365 }));
    await site.db.flushArchive();
  },

  /** The field `committing`, with two items. A root has committed a batch after them. */
  async 'shipping-commit'(site) {
    await write(site);
    await site.commitInDoubt({ isStored: true });
  },

  /** The field `damage`, with two items. */
  async 'shipping-damage'(site) {
    for (const key of site.store.keys('base')) flipBit(site.store, key, 40);
    site.now += 40 * DAY_MS;
    await write(site);
    await site.db.flushArchive();
    await site.db.flushArchive();
  },

  /** The field `conflict`: the directory was rolled back from three items to one, and has two now. */
  async 'shipping-conflict'(site) {
    await site.db.close();
    const copy = site.volume.copy('/data');
    await (await site.open({ encryptionKey })).write(2, { text: '' });
    await site.db.close();
    site.volume.remove('/data');
    site.volume.restore(copy);
    site.count = 1;
    await write(await site.open({ encryptionKey }));
    await assert.rejects(site.db.flushArchive(), { reason: 'taken' });
  },
};

const name = process.argv[2];
const site = await new Site({ mock: { method() {} }, after() {} }).open({ encryptionKey });
await write(site);
await site.db.flushArchive();
await SCENARIOS[name](site);
await writeSite(fileURLToPath(new URL(`${name}.json`, import.meta.url)), site);
