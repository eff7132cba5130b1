// A database whose key `archive` names an unshipped journal and a pending base, and its bucket. `node tests/released/shipping.mjs` wrote
// shipping.json, which is never written again.

import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { down, Site } from '../js/archive/shipping-support.mjs';
import { writeFixture } from './shared.mjs';

export const SHIPPING = fileURLToPath(new URL('shipping.json', import.meta.url));

/** Leaves three items. The bucket has only the first. */
export async function fallBehind(site) {
  const { db } = site;
  await site.write(1, { text: '' });
  await db.flushArchive();
  site.bucket.before = down;
  await site.write(1, { text: '' });
  await db.compact();
  // As after the restore of a stored table, a checkpoint takes the place of a batch.
  await db.session.persistence.storeAll();
  await site.write(1, { text: '' });
  await db.compact();
}

/** Closes the database, and stores its directory and its bucket. */
export async function writeSite(file, site) {
  if (site.process.isAlive) await site.db.close();
  const folder = await site.mount();
  const values = [...site.store.values].map(([key, value]) => [`bucket:${key}`, value]);
  for (const key of await folder.list('')) values.push([`primary:${key}`, await folder.get(key)]);
  await folder.close();
  await writeFixture(file, { values });
}

/** Fills the directory and the bucket of a site that is not open yet. */
export async function loadSite(file, site) {
  const folder = await site.mount();
  for (const { key, value } of JSON.parse(await readFile(file))) {
    const [place, name] = key.split(':');
    await (place === 'bucket' ? site.store.adapter() : folder).put(name, new Uint8Array(Buffer.from(value, 'base64')));
  }
  await folder.close();
  return site;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const site = await new Site({ mock: { method() {} }, after() {} }).open();
  await fallBehind(site);
  await writeSite(SHIPPING, site);
}
