// Scans that the console makes for itself: searches, previews and samples. They must not count as the application's load, so they are read as
// live queries, which consume no capacity and are never throttled. On a metered endpoint, they are ordinary scans.
import type { Backend, Document, Item } from '../backend/backend.js';
import { keyNamesOf, keyOf, type TableDescription } from '../data/table.js';
import { backend } from './connection.js';
import { once } from './once.js';

const PAGE_BYTES = 1_000_000;
const PAGE_ITEMS_MAX = 2_000;

export interface UnmeteredPage {
  readonly items: readonly Item[];
  /** The `ExclusiveStartKey` of the next page; undefined after the last one. */
  readonly lastKey: Item | undefined;
}

/** Reads one page of at most `limit` items. `parameters` are those of Scan, without a filter; a projection must include the key. */
export async function scanPage(
  table: TableDescription,
  limit: number,
  parameters: Document = {},
  chosen: Backend | undefined = backend.value,
): Promise<UnmeteredPage> {
  const region = chosen ?? (await once(() => backend.value));
  if (!region.features.unmeteredReads) {
    const page = await region.call('Scan', { TableName: table.TableName, Limit: limit, ...parameters });
    return { items: page['Items'] as Item[], lastKey: page['LastEvaluatedKey'] as Item | undefined };
  }
  // A live query has no 1 MB limit, so the average item size sets the page size.
  const fitting = table.TableSizeBytes > 0 ? Math.ceil((PAGE_BYTES * table.ItemCount) / table.TableSizeBytes) : limit;
  const Limit = Math.max(1, Math.min(limit, fitting));
  const items = await region.scanUnmetered({ TableName: table.TableName, Limit, ...parameters });
  const last = items[Limit - 1];
  return { items, lastKey: last && keyOf(table, last) };
}

/** Yields the keys and `attributes` of the first `limit` items, page by page. */
export async function* scanKeys(table: TableDescription, attributes: readonly string[], limit: number) {
  const region = backend.value;
  const names = [...new Set([...keyNamesOf(table), ...attributes])];
  const ExpressionAttributeNames = Object.fromEntries(names.map((name, n) => [`#${n}`, name]));
  const projection = { ProjectionExpression: Object.keys(ExpressionAttributeNames).join(), ExpressionAttributeNames };
  let ExclusiveStartKey: Item | undefined;
  // One more than the limit shows whether a table of exactly that size is complete.
  let remaining = limit + 1;
  do {
    const parameters = { ...projection, ...(ExclusiveStartKey && { ExclusiveStartKey }) };
    const { items, lastKey } = await scanPage(table, Math.min(remaining, PAGE_ITEMS_MAX), parameters, region);
    ExclusiveStartKey = lastKey;
    remaining -= items.length;
    yield { items: remaining > 0 ? items : items.slice(0, -1), isLast: lastKey === undefined };
  } while (ExclusiveStartKey !== undefined && remaining > 0);
}
