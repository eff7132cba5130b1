// A database with compressed blocks in a table, a GSI, a stream and PITR history, and with a compressed commit batch.
// `node tests/released/compressed.mjs` wrote compressed.json, which is never written again.

import { createHash } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { ADD_INDEX, LAYOUTS, range, TableName, withDatabase } from '../js/support/layouts.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { writeFixture } from './shared.mjs';

export const COMPRESSED = fileURLToPath(new URL('compressed.json', import.meta.url));
export const WRITTEN_AT = Date.UTC(2031, 0, 1);

const repeated = (id, version) => ({ id, text: `${id} in version ${version}. `.repeat(1_000) });
/** Its block stays uncompressed, among compressed ones. */
const NOISY = { id: 4, text: createHash('shake256', { outputLength: 2_700 }).digest('base64') };

/** The puts of three successive minutes. Those of the last one are in the journal. */
export const WRITES = [0, 1, 2].map((version) => range(4 - version).map((id) => repeated(id, version)));
WRITES[1].push(NOISY);

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  Date.now = () => WRITTEN_AT;
  const store = new Store();
  const template = {
    ...ID_TABLE,
    GlobalSecondaryIndexes: [ADD_INDEX.GlobalSecondaryIndexUpdates[0].Create],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
  };
  await withDatabase({ storage: LAYOUTS.fenced(store), template }, async (db) => {
    await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });
    for (const [minute, items] of WRITES.entries()) {
      Date.now = () => WRITTEN_AT + minute * 60_000;
      if (minute === 2) await db.compact();
      await Promise.all(items.map((Item) => db.documentClient().put({ TableName, Item })));
    }
  });
  // The reserve is not part of the data, and would be most of the file.
  for (const key of store.keys('reserve')) store.values.delete(key);
  await writeFixture(COMPRESSED, store);
}
