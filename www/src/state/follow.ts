// Keeps the list of tables true, whoever changes them: this page, an application, or an endpoint that was started anew.
import { computed, effect, signal, untracked } from '@preact/signals';
import type { PartitionDescription } from '../backend/cluster.js';
import { backend } from './connection.js';
import { tell } from './notices.js';
import { frame, silence } from './region.js';
import { readChangedTables, readTable, readTables, tables } from './tables.js';
import { repeatWhileVisible } from './visibility.js';

const PAUSE_MS = 500;
const DIRECTORY_POLL_MS = 1_000;
const TRANSITION_POLL_MS = 3_000;

/** The state of each table when it was last described. */
let described: ReadonlyMap<string, string> = new Map();
let isBusy = false;
/** An endpoint that was away may be another one: a region in memory begins anew with each start. */
let wasAway = false;

effect(() => {
  if (silence.value !== undefined) {
    wasAway = true;
    described = new Map();
  } else if (frame.value !== undefined && (tables.value !== undefined || wasAway)) untracked(() => void catchUp());
});

/** Counts the polls of a database that does not report its writes. Any item may have changed between two of them. */
export const polls = signal(0);

export async function pollTables(): Promise<void> {
  await readChangedTables();
  polls.value += 1;
}

const TRANSITIONS: readonly unknown[] = ['CREATING', 'UPDATING', 'DELETING'];
const isInTransition = computed(() =>
  tables.value?.some(({ TableStatus, GlobalSecondaryIndexes = [] }) =>
    [TableStatus, ...GlobalSecondaryIndexes.map(({ IndexStatus }) => IndexStatus)].some((status) =>
      TRANSITIONS.includes(status),
    ),
  ),
);

// A remote target may bill requests, so it is polled only until its tables and indexes are active.
effect(() => {
  if (backend.value?.kind !== 'proxy') return;
  if (backend.value.features.unmeteredReads) return repeatWhileVisible(DIRECTORY_POLL_MS, pollTables);
  if (isInTransition.value) return repeatWhileVisible(TRANSITION_POLL_MS, readChangedTables);
});

/** Reads what has changed, and goes on as long as there is more: once in half a second, however much is written. */
async function catchUp(): Promise<void> {
  if (isBusy) return;
  isBusy = true;
  for (let stale = staleTables(); stale !== undefined; stale = staleTables()) {
    described = writesOf(frame.value?.partitions ?? []);
    await (stale === 'all' ? readAll() : Promise.all(stale.map(readTable)));
    await new Promise((done) => setTimeout(done, PAUSE_MS));
  }
  wasAway = silence.value !== undefined;
  isBusy = false;
}

async function readAll(): Promise<void> {
  const region = backend.value;
  const before = tables.value?.length ?? 0;
  await readTables();
  if (wasAway && region === backend.value && before > 0 && tables.value?.length === 0) {
    tell({ kind: 'problem', text: `${region?.label} has restarted and has no tables.` });
  }
}

/** The tables whose descriptions are out of date; all of them if there are others now. */
function staleTables(): readonly string[] | 'all' | undefined {
  if (frame.value === undefined || silence.value !== undefined) return undefined;
  if (tables.value === undefined) return wasAway ? 'all' : undefined;
  const writes = writesOf(frame.value.partitions);
  const listed = tables.value.map(({ TableName }) => TableName);
  if (listed.length !== writes.size || listed.some((name) => !writes.has(name))) return 'all';
  const stale = listed.filter((name) => writes.get(name) !== described.get(name));
  return stale.length === 0 ? undefined : stale;
}

/** A table that was created again may have as many writes as before, but has other partitions. */
function writesOf(partitions: readonly PartitionDescription[]): ReadonlyMap<string, string> {
  const writes = new Map<string, string>();
  for (const { id, table, index, replicas } of partitions) {
    const committed = index === undefined ? Math.max(...replicas.map((replica) => replica.committed)) : 0;
    writes.set(table, `${writes.get(table) ?? ''} ${id}:${committed}`);
  }
  return writes;
}
