// A shared database whose leases are held. `node tests/released/leases.mjs` wrote leases.json, which is never written again.

import { fileURLToPath } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { Store, TABLE, TableName } from '../js/shared/store.mjs';
import { writeFixture } from './shared.mjs';

export const LEASES = fileURLToPath(new URL('leases.json', import.meta.url));
export const LEASED_AT = Date.UTC(2031, 0, 1);
export const EXCLUSIVE = { name: 'worker', exclusive: true };

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  Date.now = () => LEASED_AT;
  const store = new Store();
  const upgrade = async (db) => {
    const subscription = db.streams.subscribe(TableName, () => writeFixture(LEASES, store), EXCLUSIVE);
    await db.documentClient().put({ TableName, Item: { id: 'a' } });
    await subscription.drained();
  };
  await (
    await Snowglobe.open({ storage: store.adapter(), template: TABLE, version: 1, atomicUpgrade: false, upgrade })
  ).close();
}
