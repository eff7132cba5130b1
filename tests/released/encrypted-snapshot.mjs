// An encrypted snapshot of two chunks. `node tests/released/encrypted-snapshot.mjs` wrote encrypted-snapshot.bin, which is never written again.

import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { ID_TABLE } from '../support/storage.mjs';

export const ENCRYPTED_SNAPSHOT = fileURLToPath(new URL('encrypted-snapshot.bin', import.meta.url));
export const KEY = Uint8Array.from({ length: 32 }, (_, at) => at);
export const VERSION = 3;
export const ITEMS = [1, 2].map((id) => ({ id, text: `item ${id} `.repeat(4_700) }));

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await using db = await Snowglobe.open({
    storage: new MemoryStorage(),
    encryptionKey: KEY,
    template: ID_TABLE,
    version: VERSION,
  });
  for (const Item of ITEMS) await db.documentClient().put({ TableName: ID_TABLE.TableName, Item });
  await writeFile(ENCRYPTED_SNAPSHOT, await db.snapshot(), { flag: 'wx' });
}
