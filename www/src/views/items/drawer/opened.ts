// Which item is open: the address names it by its key.
import { useLayoutEffect, useState } from 'preact/hooks';
import type { AttributeValue, Backend, Item } from '../../../backend/backend.js';
import { isSameItem } from '../../../data/changes.js';
import { faultOf } from '../../../data/faults.js';
import { isKvTable, KV_TEMPLATE } from '../../../data/kv.js';
import { keyNamesOf, keyOf, type TableDescription, typeOf, valueIn } from '../../../data/table.js';
import { changes } from '../../../state/changes.js';
import { backend } from '../../../state/connection.js';
import { sentenceOf } from '../../../state/notices.js';
import { note } from '../../../state/route.js';
import { draftName, draftOf } from './drafts.js';
import { Editing } from './editing.js';
import { readItem } from './writing.js';

/** What the drawer shows: an item, or why there is none. */
export interface Opened {
  readonly address: string;
  /** The last writes of the console before it was read. */
  readonly known: typeof changes.value;
  /** Undefined for a new item, and for an invalid address. */
  readonly key: Item | undefined;
  readonly reopen: () => void;
  readonly editing?: Editing;
  readonly problem?: string;
}

/** Reads the item that the address names. Until it is there, the one before stays. */
export function useOpened(table: TableDescription, address: string): Opened | undefined {
  const [opened, setOpened] = useState<Opened>();
  const region = backend.value;
  useLayoutEffect(() => {
    let isLate = false;
    const open = async () => {
      const known = changes.peek();
      const next = await openedAt(table, address, region);
      if (!isLate) setOpened({ ...next, known, key: keyFrom(table, address), reopen: () => void open() });
    };
    void open();
    return () => {
      isLate = true;
    };
    // A table's description is read anew now and then: the table is the same.
  }, [table.TableName, address, region]);
  // What was written before the item was read is in it. Somebody else may have written it since.
  useLayoutEffect(() => changes.subscribe((made) => made !== opened?.known && follow(table, made, opened?.editing)), [opened]);
  return opened;
}

async function openedAt(
  table: TableDescription,
  address: string,
  region: Backend | undefined,
): Promise<Pick<Opened, 'address' | 'editing' | 'problem'>> {
  if (address === 'new') {
    if (region?.isReadOnly) return { address, problem: 'The connection is read-only.' };
    const name = draftName(table, undefined, region);
    return { address, editing: draftOf(name) ?? new Editing(name, region, table, undefined, templateOf(table)) };
  }
  const key = keyFrom(table, address);
  if (key === undefined) return { address, problem: 'The URL does not contain a valid key for this table.' };
  try {
    const now = await readItem(table, key, region);
    const name = draftName(table, now ?? key, region);
    const draft = draftOf(name);
    if (draft !== undefined) {
      if (draft.unread.value === undefined) draft.follow(now);
      return { address, editing: draft };
    }
    if (now === undefined) return { address, problem: 'No item has this key.' };
    return { address, editing: new Editing(name, region, table, now, now) };
  } catch (error) {
    return { address, problem: sentenceOf(error) };
  }
}

/** The key that an address has; undefined if it is none of this table. */
function keyFrom(table: TableDescription, address: string): Item | undefined {
  try {
    const key = JSON.parse(address) as Item;
    const names = keyNamesOf(table);
    const isKey = names.every((name) => valueIn(key, name)?.[typeOf(table, name)] !== undefined);
    return isKey && faultOf({ M: key }) === undefined ? key : undefined;
  } catch {
    return undefined;
  }
}

/** Takes over what other views have written. */
function follow(table: TableDescription, made: typeof changes.value, editing: Editing | undefined): void {
  const read = editing?.read.peek();
  if (editing === undefined || read === undefined) return;
  const change = made.find((one) => one.table === table.TableName && isSameItem(one.key, keyOf(table, read)));
  if (change === undefined || editing.isBusy.peek()) return;
  if (change.item !== undefined || editing.isChanged.peek()) editing.follow(change.item);
  else note({ item: undefined });
}

const BLANK: Readonly<Record<'S' | 'N' | 'B', AttributeValue>> = { S: { S: '' }, N: { N: '' }, B: { B: '' } };

export function templateOf(table: TableDescription): Item {
  if (isKvTable(table)) return KV_TEMPLATE;
  return Object.fromEntries(keyNamesOf(table).map((name) => [name, BLANK[typeOf(table, name)]]));
}
