// The objects of a spread database, with checkpoints, journals, undelivered index changes and an unfinished split.
// `node tests/released/spread.mjs` wrote spread-v10.json, which is never written again.

import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { time } from '../js/cloudflare/simulated-object.mjs';
import { INDEXED, range, Shop } from '../js/cloudflare/spread-support.mjs';

export const FIXTURE = fileURLToPath(new URL('spread-v10.json', import.meta.url));
export const FIXTURE_IDS = range(0, 30);

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const shop = new Shop({ template: INDEXED, onStream() {} });
  await shop.put(FIXTURE_IDS.slice(0, 15), { version: 1 });
  await shop.settledShards();
  await shop.inside(shop.root, ({ instance }) => instance.db.compact());
  // The client learns the map, and then the shards cannot reach each other.
  await shop.items();
  shop.fault = (operation) => (operation === '#peer' ? 'lose request' : undefined);
  await shop.put(FIXTURE_IDS.slice(15), { version: 1 });
  const encoded = ([key, value]) => [
    key,
    value instanceof Uint8Array ? Buffer.from(value).toString('base64') : { plain: value },
  ];
  const stored = ({ id, disk }) => [
    `${id}`,
    { alarm: disk.alarm?.time, values: Object.fromEntries([...disk.values].map(encoded)) },
  ];
  const objects = Object.fromEntries(shop.stored.map(stored));
  await writeFile(FIXTURE, `${JSON.stringify({ now: time.now, objects }, undefined, 2)}\n`, { flag: 'wx' });
}
