// Keeps the open item current while applications write to it. A draft is never changed under the user's hands: it gets a note instead.
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Backend, Item } from '../../../backend/backend.js';
import { isSameItem } from '../../../data/changes.js';
import { keyOf, type TableDescription } from '../../../data/table.js';
import { backend } from '../../../state/connection.js';
import { polls } from '../../../state/follow.js';
import { isMetered } from '../../../state/target.js';
import { repeatWhileVisible } from '../../../state/visibility.js';
import { isAutoRefreshing, versionOf } from '../ask/follow.js';
import type { Editing } from './editing.js';
import type { Opened } from './opened.js';
import { readItem } from './writing.js';

const PAUSE_MS = 500;

/** What the table had instead of `read`. */
export interface Newer {
  readonly read: Item;
  /** Undefined if the item is deleted. */
  readonly now: Item | undefined;
}

/**
 * Returns the table's version of the open item, if the drawer does not show it. A metered endpoint is read only when `query` changes, which is
 * the grid's latest query.
 */
export function useCurrent(table: TableDescription, opened: Opened | undefined, query: unknown): Newer | undefined {
  const [found, setFound] = useState<Newer>();
  const region = backend.value;
  const editing = opened?.editing;
  const lastQuery = useRef(query);
  const meteredQuery = isMetered(region) ? query : undefined;
  useEffect(() => {
    const isAskedAgain = lastQuery.current !== undefined && lastQuery.current !== query;
    lastQuery.current = query;
    if (opened?.key === undefined || region === undefined) return;
    const { key, reopen } = opened;
    let seen: readonly unknown[] = [];
    let isLate = false;
    const check = async () => {
      const read = editing?.read.peek();
      const causes = [versionOf(table.TableName), polls.peek(), read];
      if (causes.every((cause, at) => cause === seen[at]) || editing?.isBusy.peek()) return;
      // The console reports an outage elsewhere.
      const [result] = await Promise.allSettled([readCurrent(table, key, region)]);
      if (isLate || result.status === 'rejected' || editing?.isBusy.peek()) return;
      seen = causes;
      const now = result.value;
      if (editing === undefined && now !== undefined) reopen();
      setFound(read === undefined || (now !== undefined && isSameItem(now, read)) ? undefined : { read, now });
    };
    if (isMetered(region) && isAskedAgain) void check();
    const stop = isMetered(region) ? undefined : repeatWhileVisible(PAUSE_MS, check);
    return () => {
      isLate = true;
      stop?.();
    };
  }, [opened, region, meteredQuery]);
  const newer = found !== undefined && found.read === editing?.read.value ? found : undefined;
  const next = editing !== undefined && isAutoRefreshing.value && isIdle(editing) ? newer?.now : undefined;
  useLayoutEffect(() => {
    if (next !== undefined) editing?.refresh(next);
  }, [next]);
  return next === undefined ? newer : undefined;
}

const isIdle = ({ isChanged, isBusy }: Editing) => !isChanged.value && !isBusy.value;

/** A live query takes no capacity from the application, and is not among its requests. */
async function readCurrent(table: TableDescription, key: Item, region: Backend): Promise<Item | undefined> {
  if (isMetered(region)) return readItem(table, key, region);
  const parts = Object.entries(keyOf(table, key));
  const [item] = await region.scanUnmetered({
    TableName: table.TableName,
    KeyConditionExpression: parts.map((_, at) => `#${at} = :${at}`).join(' AND '),
    ExpressionAttributeNames: Object.fromEntries(parts.map(([name], at) => [`#${at}`, name])),
    ExpressionAttributeValues: Object.fromEntries(parts.map(([, value], at) => [`:${at}`, value])),
  });
  return item;
}
