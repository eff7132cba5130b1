import { inventedMovies } from '../../../scripts/sample/invented.mjs';
import { moviesTable } from '../../../scripts/sample/movies.mjs';
import type { Document } from '../backend/backend.js';
import { itemOf } from '../data/plain-json.js';
import { backend } from './connection.js';
import { spreadLeaders } from './control.js';
import { forEach } from './each.js';
import { frame, mayControl } from './region.js';
import { readTables } from './tables.js';
import type { Writer } from './writer.js';

const BATCH = 25;

/** Makes the sample table and fills it, some batches at a time. Answers its name. */
export async function loadSample(writer: Writer): Promise<string> {
  const { TableName } = moviesTable;
  const items = inventedMovies().map(itemOf);
  await writer.change('CreateTable', moviesTable);
  const batches = Array.from({ length: Math.ceil(items.length / BATCH) }, (_, n) => items.slice(n * BATCH, (n + 1) * BATCH));
  await forEach(batches, async (batch) => {
    let RequestItems: Document = { [TableName]: batch.map((Item) => ({ PutRequest: { Item } })) };
    while (Object.keys(RequestItems).length > 0) {
      const output = await writer.call('BatchWriteItem', { RequestItems });
      RequestItems = (output['UnprocessedItems'] ?? {}) as Document;
    }
  });
  await writer.flush();
  await readTables();
  if (mayControl.value && writer.region === backend.value) {
    await spreadLeaders(frame.value?.partitions.filter(({ table }) => table === TableName) ?? []);
  }
  return TableName;
}
