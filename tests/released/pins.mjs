// A shared database with the pin of a reader that has crashed. `node tests/released/pins.mjs` wrote pins.json, which is never written again.

import { fileURLToPath } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { Store, TABLE, TableName } from '../js/shared/store.mjs';
import { writeFixture } from './shared.mjs';

export const PINS = fileURLToPath(new URL('pins.json', import.meta.url));
export const PINNED_AT = Date.UTC(2027, 0, 1);

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  Date.now = () => PINNED_AT;
  const store = new Store();
  const storage = store.adapter();
  const db = await Snowglobe.open({ storage, template: { ...TABLE, StreamSpecification: undefined } });
  await db.documentClient().put({ TableName, Item: { id: 'churn' } });
  await db.compact();
  storage.after = (method, key) => method === 'put' && key.includes('/draft/') && writeFixture(PINS, store);
  await db.snapshot();
  await db.close();
}
