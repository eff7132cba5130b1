// The keys of the items, for the command palette.
import type { Item } from '../backend/backend.js';
import { formatJson } from '../backend/json.js';
import { cellText } from '../data/plain-json.js';
import { keyOf, type TableDescription } from '../data/table.js';
import type { Command } from '../state/commands.js';
import { go, route } from '../state/route.js';
import { tables } from '../state/tables.js';
import { isMetered } from '../state/target.js';
import { scanKeys } from '../state/unmetered.js';

/** Larger tables are searched on their Items page. */
const KEYS_MAX = 10_000;
const TABLES_MAX = 8;

export interface Keys {
  /** A command for each item, which opens it. */
  readonly openers: readonly Command[];
  /** The tables that have more items than were read. */
  readonly larger: readonly string[];
}

/** A table is described again after each write, so its description identifies a version of its keys. */
const cache = new WeakMap<TableDescription, Keys>();

/** Reads the keys of the tables, the current one first, and reports all that are known after each table. */
export async function readKeys(signal: AbortSignal, report: (found: Keys) => void): Promise<void> {
  const searched = currentFirst().slice(0, TABLES_MAX);
  if (isMetered()) return report({ openers: [], larger: searched.map(({ TableName }) => TableName) });
  let all: Keys = { openers: [], larger: [] };
  for (const table of searched) {
    // The Items page shows why a table cannot be read.
    const keys = cache.get(table) ?? (await keysOf(table, signal).catch(() => undefined));
    if (signal.aborted) return;
    if (keys === undefined) continue;
    cache.set(table, keys);
    all = { openers: all.openers.concat(keys.openers), larger: all.larger.concat(keys.larger) };
    report(all);
  }
}

/** All tables, starting with the one that is shown. */
export function currentFirst(): readonly TableDescription[] {
  const [, shown] = route.value.path;
  return (tables.value ?? []).toSorted((a, b) => Number(b.TableName === shown) - Number(a.TableName === shown));
}

async function keysOf(table: TableDescription, signal: AbortSignal): Promise<Keys> {
  const openers: Command[] = [];
  let isComplete = false;
  for await (const { items, isLast } of scanKeys(table, [], KEYS_MAX)) {
    signal.throwIfAborted();
    openers.push(...items.map((item) => openerOf(table, item)));
    isComplete = isLast;
  }
  return { openers, larger: isComplete ? [] : [table.TableName] };
}

function openerOf(table: TableDescription, item: Item): Command {
  const key = keyOf(table, item);
  return {
    group: table.TableName,
    name: Object.values(key).map(cellText).join(' · '),
    run: () => go(['table', table.TableName, 'items'], { item: formatJson(key) }),
  };
}
