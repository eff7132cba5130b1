// A shared database that was closed cleanly. `node tests/released/notices.mjs` wrote notices.json, which is never written again.

import { fileURLToPath } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { Store, TABLE, TableName } from '../js/shared/store.mjs';
import { writeFixture } from './shared.mjs';

export const NOTICES = fileURLToPath(new URL('notices.json', import.meta.url));

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const store = new Store();
  const db = await Snowglobe.open({ storage: store.adapter(), template: TABLE });
  await db.documentClient().put({ TableName, Item: { id: 'last' } });
  await db.close();
  await writeFixture(NOTICES, store);
}
