// A shared database whose writer has crashed with an upload ticket. `node tests/released/upload-ticket.mjs` wrote upload-ticket.json, which
// is never written again.

import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { Store, TABLE, TableName } from '../js/shared/store.mjs';
import { writeFixture } from './shared.mjs';

export const UPLOAD_TICKET = fileURLToPath(new URL('upload-ticket.json', import.meta.url));

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const store = new Store();
  const adapter = { ...store.adapter(), maxValueBytes: 2 ** 20 };
  const put = (db, Item) => db.documentClient().put({ TableName, Item });
  const other = await Snowglobe.open({ storage: store.adapter(), template: TABLE });
  async function create(key, value) {
    if (key.includes('/slot/') && value.length > 70_000) await Promise.all([put(other, { id: 'winner' }), sleep(700)]);
    const isCreated = await adapter.create(key, value);
    if (!/head\/(\w+-){3}0+1$/.test(key)) return isCreated;
    // The reserve is only padding.
    for (const padding of store.keys('reserve')) store.values.delete(padding);
    await writeFixture(UPLOAD_TICKET, store);
    process.exit();
  }
  await put(await Snowglobe.open({ storage: { ...adapter, create } }), { id: 'loser', data: randomBytes(70_000) });
}
