// Reads the range of items that the grid has loaded again, after the table has changed.
import type { Backend, Document, Item } from '../../../backend/backend.js';
import { keyOf } from '../../../data/table.js';
import type { Plan } from './plan.js';
import { requestOf } from './request.js';

/** A larger range is not refreshed automatically. */
const ITEMS_MAX = 5_000;
const BYTES_MAX = 4_000_000;

/** The largest range that is refreshed automatically, in items; 0 if the plan cannot be a live query. */
export function refreshLimit(plan: Plan | undefined): number {
  if (plan === undefined || plan.operation === 'SearchVectors') return 0;
  const { ItemCount, TableSizeBytes } = plan.table;
  return TableSizeBytes > BYTES_MAX ? Math.min(ITEMS_MAX, Math.floor((BYTES_MAX * ItemCount) / TableSizeBytes)) : ITEMS_MAX;
}

export interface Range {
  /** Before the plan's filters. */
  readonly items: readonly Item[];
  /** The parameters of the next page; undefined at the end. */
  readonly next: Document | undefined;
}

/**
 * Reads the first `Limit` items of a plan as a live query, so that an open grid takes no capacity from the application. The caller applies the
 * filters, because a filtered live query does not report where it ended.
 */
export async function readRange(
  region: Backend,
  plan: Plan,
  known: ReadonlySet<string>,
  isDescending: boolean,
  Limit: number,
): Promise<Range> {
  const { table, index } = plan;
  const operation = plan.operation === 'Scan' ? 'Scan' : 'Query';
  const request = requestOf({ ...plan, operation, filters: [] }, known, isDescending);
  // The inclusive bound of a query is not a valid ExclusiveStartKey. A key that another item follows is.
  const found = await region.scanUnmetered({ ...request, Limit: Limit + 1 });
  const items = found.slice(0, Limit);
  const last = items.at(-1);
  if (last === undefined || found.length <= Limit) return { items, next: undefined };
  const indexKey = index !== undefined && 'KeySchema' in index ? keyOf({ ...table, KeySchema: index.KeySchema }, last) : {};
  return { items, next: { ExclusiveStartKey: { ...keyOf(table, last), ...indexKey } } };
}
