// A shared log whose slots have copies. `node tests/released/copies.mjs` wrote copies.json, which is never written again.

import { fileURLToPath } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { Store, TABLE, TableName } from '../js/shared/store.mjs';
import { writeFixture } from './shared.mjs';

export const COPIES = fileURLToPath(new URL('copies.json', import.meta.url));
export const COPIED_IDS = [...'abcdefghijklmnop'];

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const store = new Store();
  const db = await Snowglobe.open({ storage: store.adapter(), template: TABLE });
  for (const id of COPIED_IDS) await db.documentClient().put({ TableName, Item: { id } });
  await db.close();
  await writeFixture(COPIES, store);
}
