// The pages of a question: a filter may look at thousands of items before it finds one.
import type { Backend, Document, Item } from '../../../backend/backend.js';
import { call } from '../../../state/requests.js';
import { runStatement } from './write-statement.js';

/** What is asked, and what the page itself does with the answer. */
export interface Question {
  readonly operation: string;
  readonly request: Document;
  /** True for a statement that changes something. */
  readonly isWrite: boolean;
  /** Takes from the items that were read those that were asked for. */
  readonly pick: (items: readonly Item[]) => readonly Item[];
}

export interface Page {
  readonly items: readonly Item[];
  /** How many items were looked at. */
  readonly read: number;
  readonly units: number;
  readonly isLast: boolean;
}

/** The first page is small, so that something is there at once. Each one after it is twice as long. */
export const FIRST_LIMIT = 250;
const PAGED = new Set(['Query', 'Scan', 'ExecuteStatement']);

/**
 * Reads a question to its end, from its beginning or from the page that `start` names. `scanned` is the number of items before that page: the
 * pages then have the same sizes as if they had been read from the beginning.
 */
export async function* pagesOf(
  question: Question,
  region: Backend | undefined,
  start?: Document,
  scanned = 0,
): AsyncGenerator<Page, undefined> {
  const { operation, request, isWrite, pick } = question;
  const isPaged = PAGED.has(operation) && !isWrite;
  let next = start;
  for (let limit = scanned + FIRST_LIMIT; ; limit *= 2) {
    const input = isPaged ? { ...request, Limit: limit, ...next } : request;
    const output = await (isWrite ? runStatement(input, region) : call(operation, input, region));
    const items = itemsOf(output);
    next = isPaged ? nextOf(output) : undefined;
    const units = (output['ConsumedCapacity'] as { CapacityUnits?: number } | undefined)?.CapacityUnits ?? 0;
    yield { items: pick(items), read: Number(output['ScannedCount'] ?? items.length), units, isLast: next === undefined };
    if (next === undefined) return undefined;
  }
}

/** How near the items are that a search of vectors has found. */
const scores = new WeakMap<Item, number>();
export const scoreOf = (item: Item): number | undefined => scores.get(item);

function itemsOf(output: Document): readonly Item[] {
  const one = output['Item'] as Item | undefined;
  const nearest = output['SearchResults'] as readonly { Item: Item; Score: number }[] | undefined;
  for (const { Item, Score } of nearest ?? []) scores.set(Item, Score);
  return nearest?.map(({ Item }) => Item) ?? (output['Items'] as Item[] | undefined) ?? (one === undefined ? [] : [one]);
}

/** What the request of the next page has beside the others. */
function nextOf(output: Document): Document | undefined {
  const { NextToken, LastEvaluatedKey } = output;
  if (NextToken !== undefined) return { NextToken };
  return LastEvaluatedKey === undefined ? undefined : { ExclusiveStartKey: LastEvaluatedKey };
}
