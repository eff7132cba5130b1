// Load that the page makes itself, so that there is something to see. It goes to the table that `snowfall.ts` makes.
import { effect, signal, untracked } from '@preact/signals';
import type { Backend, Document } from '../backend/backend.js';
import { backend } from './connection.js';
import { BATCH, batchOf, FLAKES, flakeOf, isSnowy, SNOWFALL } from './snowfall.js';

/** A browser opens six connections to an endpoint. Some must be left for everything else, also while writes wait for a leader. */
const SLOTS = { endpoint: { writes: 2, reads: 1 }, browser: { writes: 40, reads: 40 } } as const;
const TICK_MS = 50;
/** A write that waits for a leader must not keep others from their partitions. It happens also if nobody hears the answer. */
const PATIENCE_MS = 1_000;

export interface Load {
  /** By the second. */
  readonly writes: number;
  readonly reads: number;
  /** Whether reads ask the leader. */
  readonly isStrong: boolean;
  /** Whether most writes ask for the same few keys. */
  readonly isHot: boolean;
}

export const NO_LOAD: Load = { writes: 0, reads: 0, isStrong: false, isHot: false };
export const GENTLE: Load = { ...NO_LOAD, writes: 12, reads: 6 };

export const load = signal(NO_LOAD);

export function setLoad(options: Partial<Load>): void {
  load.value = { ...load.value, ...options };
}

function chooseFlake(isHot: boolean): number {
  return Math.floor(Math.random() * (isHot && Math.random() < 0.9 ? 3 : FLAKES));
}

/** What is due of one kind of request, and how many are under way. */
interface Stream {
  readonly slots: number;
  due: number;
  underWay: number;
}

effect(() => {
  const region = backend.value;
  const { writes, reads } = load.value;
  if (region === undefined || !isSnowy.value || writes + reads === 0) return;
  const streams = {
    writes: { slots: SLOTS[region.endpoint ? 'endpoint' : 'browser'].writes, due: 0, underWay: 0 },
    reads: { slots: SLOTS[region.endpoint ? 'endpoint' : 'browser'].reads, due: 0, underWay: 0 },
  };
  let last = performance.now();
  const timer = setInterval(() => {
    const now = performance.now();
    const seconds = Math.min(1, (now - last) / 1_000);
    last = now;
    if (document.hidden) return;
    const { isStrong, isHot, ...rates } = load.peek();
    streams.writes.due = Math.min(BATCH, streams.writes.due + rates.writes * seconds);
    streams.reads.due = Math.min(BATCH, streams.reads.due + rates.reads * seconds);
    send(region, streams.writes, isHot, (numbers) => writeOf(numbers));
    send(region, streams.reads, isHot, (numbers) => readOf(numbers, isStrong));
  }, TICK_MS);
  return () => clearInterval(timer);
});

/** Another region begins without load. */
effect(() => {
  void backend.value;
  untracked(() => {
    load.value = NO_LOAD;
  });
});

/** Sends what is due: a request for each item, and one for all the others once nothing else may be under way. */
function send(region: Backend, stream: Stream, isHot: boolean, requestOf: (numbers: readonly number[]) => Call): void {
  while (stream.due >= 1 && stream.underWay < stream.slots) {
    const isLast = stream.underWay === stream.slots - 1;
    const size = isLast ? Math.floor(stream.due) : 1;
    const numbers = [...new Set(Array.from({ length: size }, () => chooseFlake(isHot)))];
    stream.due -= size;
    stream.underWay += 1;
    const { operation, input } = requestOf(numbers);
    // A request may fail, as while a partition has no leader. The region's events tell of that.
    void region
      .call(operation, input, AbortSignal.timeout(PATIENCE_MS))
      .catch(() => undefined)
      .finally(() => {
        stream.underWay -= 1;
      });
  }
}

interface Call {
  readonly operation: string;
  readonly input: Document;
}

function writeOf(numbers: readonly number[]): Call {
  const [number = 0] = numbers;
  if (numbers.length > 1) return { operation: 'BatchWriteItem', input: batchOf(numbers) };
  return { operation: 'PutItem', input: { TableName: SNOWFALL, Item: flakeOf(number) } };
}

function readOf(numbers: readonly number[], ConsistentRead: boolean): Call {
  const keys = numbers.map((number) => ({ flake: { S: `flake ${number}` } }));
  if (keys.length > 1)
    return { operation: 'BatchGetItem', input: { RequestItems: { [SNOWFALL]: { Keys: keys, ConsistentRead } } } };
  return { operation: 'GetItem', input: { TableName: SNOWFALL, Key: keys[0], ConsistentRead } };
}
