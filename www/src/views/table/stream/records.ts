// Reads the newest records of a table's stream.
import type { Document, Item } from '../../../backend/backend.js';
import { forEach } from '../../../state/each.js';

export interface StreamRecord {
  readonly eventID: string;
  readonly eventName: 'INSERT' | 'MODIFY' | 'REMOVE';
  /** There for what time to live has deleted. */
  readonly userIdentity?: { readonly PrincipalId?: string };
  readonly dynamodb: {
    readonly ApproximateCreationDateTime: number;
    readonly Keys: Item;
    readonly NewImage?: Item;
    readonly OldImage?: Item;
    readonly SequenceNumber: string;
  };
}

interface Shard {
  readonly ShardId: string;
  readonly ParentShardId?: string;
  readonly SequenceNumberRange: { readonly EndingSequenceNumber?: string };
}

interface Position {
  readonly ShardIteratorType: string;
  readonly SequenceNumber?: string;
}

interface Cursor {
  readonly shard: Shard;
  /** Where a new iterator starts. */
  position: Position;
  iterator?: unknown;
}

/**
 * Where reading starts. The Streams API cannot read backwards, so `tail` finds the last records by a binary search over Snowglobe's
 * sequence numbers. Those of other endpoints are opaque, which leaves `latest` and `oldest`.
 */
export type Start = 'tail' | 'latest' | 'oldest';

const KEPT = 200;
/** The distance between consecutive sequence numbers: `LANES` in src/table/stream.rs. */
const STRIDE = 100_000n;
/** Higher sequence numbers follow the date, as in a shared store, and so have gaps. */
const DATED_FROM = 101n * 10n ** 18n;
/** The precision of the search, in records. */
const BLOCK = 50;
const PAGE_RECORDS = 500;
/** The most pages that one `read()` takes from a shard. */
const PAGES_MAX = 5;
const OLDEST: Position = { ShardIteratorType: 'TRIM_HORIZON' };
const LATEST: Position = { ShardIteratorType: 'LATEST' };

type Call = (operation: string, input: Document) => Promise<Document>;

export class StreamReader {
  /** Newest first. */
  records: readonly StreamRecord[] = [];
  /** True if the last `read()` stopped before the end of a shard. */
  isBehind = false;
  /** True once an iterator has expired without a record to resume from. */
  hasGap = false;
  readonly #call: Call;
  readonly #arn: string;
  readonly #start: Start;
  readonly #cursors = new Map<string, Cursor>();
  /** The ids of the shards at the last `read()`. */
  #known: ReadonlySet<string> | undefined;

  constructor(call: Call, arn: string, start: Start) {
    this.#call = call;
    this.#arn = arn;
    this.#start = start;
  }

  /** Reads what is new. It can be called again after a failure, but not concurrently. */
  async read(): Promise<void> {
    const shards = await this.#shards();
    if (this.#known === undefined && this.#start !== 'oldest') await this.#startAtEnd(shards);
    else for (const [id, shard] of shards) if (!this.#known?.has(id)) this.#cursors.set(id, { shard, position: OLDEST });
    this.#known = new Set(shards.keys());
    for (const id of this.#cursors.keys()) if (!shards.has(id)) this.#cursors.delete(id);
    this.isBehind = false;
    await forEach([...this.#cursors.values()], (cursor) =>
      this.#drain(cursor, shards.get(cursor.shard.ShardId) ?? cursor.shard),
    );
  }

  async #startAtEnd(shards: ReadonlyMap<string, Shard>): Promise<void> {
    this.#cursors.clear();
    const parents = new Set([...shards.values()].map(({ ParentShardId }) => ParentShardId));
    const leaves = [...shards.values()].filter(({ ShardId }) => !parents.has(ShardId));
    await forEach(leaves, async (leaf) => {
      // A shard with too few records is preceded by its parent's.
      for (
        let shard: Shard | undefined = leaf;
        shard && !this.#cursors.has(shard.ShardId);
        shard = shards.get(shard.ParentShardId ?? '')
      ) {
        const cursor = { shard, position: LATEST };
        this.#cursors.set(shard.ShardId, cursor);
        if (this.#start === 'tail') cursor.position = await this.#seek(shard, OLDEST);
        if (cursor.position !== OLDEST) break;
      }
    });
  }

  /** Skips from a position to the last `KEPT` records of a shard. */
  async #seek(shard: Shard, from: Position): Promise<Position> {
    const numbersFrom = async (position: Position, Limit: number) => {
      const page = await this.#call('GetRecords', { ShardIterator: await this.#iterator(shard, position), Limit });
      return (page['Records'] as StreamRecord[]).map(({ dynamodb }) => BigInt(dynamodb.SequenceNumber));
    };
    const peek = async (position: Position) => (await numbersFrom(position, 1))[0];
    const first = await peek(from);
    if (first === undefined) return from;
    const numberAt = (offset: number) => first + BigInt(offset) * STRIDE;
    const at = (offset: number) => ({ ShardIteratorType: 'AT_SEQUENCE_NUMBER', SequenceNumber: String(numberAt(offset)) });
    const end = shard.SequenceNumberRange.EndingSequenceNumber;
    const exists = async (offset: number) =>
      end === undefined ? (await peek(at(offset))) !== undefined : numberAt(offset) <= BigInt(end);
    let [low, high] = [0, KEPT];
    while (await exists(high)) [low, high] = [high, high * 8];
    if (low === 0) return from;
    while (high - low > BLOCK) {
      const middle = Math.floor((low + high) / 2);
      if (await exists(middle)) low = middle;
      else high = middle;
    }
    const last = numberAt(low);
    if (last < DATED_FROM) return at(low - KEPT);
    // With gaps, it searches for a page that reaches the last records, and is at least half full.
    let [early, late, wanted] = [0, low, KEPT];
    for (let offset = 0; late - early > 1; offset = Math.floor((early + late) / 2)) {
      const numbers = await numbersFrom(at(offset), 2 * KEPT);
      if (numbers.every((number) => number < last)) [early, wanted] = [offset, numbers.length / 2];
      else if (numbers.length < wanted) late = offset;
      else return at(offset);
    }
    return early === 0 ? from : at(early);
  }

  async #drain(cursor: Cursor, shard: Shard): Promise<void> {
    for (let pages = 0; pages < PAGES_MAX; pages += 1) {
      const page = await this.#page(cursor);
      if (page === undefined) continue;
      const records = page['Records'] as readonly StreamRecord[];
      const last = records.at(-1)?.dynamodb.SequenceNumber;
      if (last !== undefined) this.records = [...this.records, ...records].sort(newestFirst).slice(0, KEPT);
      cursor.iterator = page['NextShardIterator'];
      if (!cursor.iterator) return void this.#cursors.delete(shard.ShardId);
      if (last === undefined) return;
      cursor.position = { ShardIteratorType: 'AFTER_SEQUENCE_NUMBER', SequenceNumber: last };
      if (this.#start === 'tail' && (records.length === PAGE_RECORDS || pages === PAGES_MAX - 1)) {
        cursor.position = await this.#seek(shard, cursor.position);
        cursor.iterator = undefined;
      }
    }
    this.isBehind = true;
  }

  /** Undefined if the cursor had to be reset. */
  async #page(cursor: Cursor): Promise<Document | undefined> {
    try {
      cursor.iterator ??= await this.#iterator(cursor.shard, cursor.position);
      return await this.#call('GetRecords', { ShardIterator: cursor.iterator, Limit: PAGE_RECORDS });
    } catch (error) {
      const { name } = error as Error;
      if (name === 'TrimmedDataAccessException') cursor.position = OLDEST;
      else if (name !== 'ExpiredIteratorException') throw error;
      this.hasGap ||= cursor.position === LATEST;
      cursor.iterator = undefined;
      return undefined;
    }
  }

  async #iterator({ ShardId }: Shard, position: Position): Promise<unknown> {
    return (await this.#call('GetShardIterator', { StreamArn: this.#arn, ShardId, ...position }))['ShardIterator'];
  }

  async #shards(): Promise<ReadonlyMap<string, Shard>> {
    const shards = new Map<string, Shard>();
    let start: string | undefined;
    do {
      const page = await this.#call('DescribeStream', { StreamArn: this.#arn, ...(start && { ExclusiveStartShardId: start }) });
      const description = page['StreamDescription'] as { Shards: readonly Shard[]; LastEvaluatedShardId?: string };
      for (const shard of description.Shards) shards.set(shard.ShardId, shard);
      start = description.LastEvaluatedShardId;
    } while (start);
    return shards;
  }
}

/** Sequence numbers order only the records of one shard. */
function newestFirst({ dynamodb: a }: StreamRecord, { dynamodb: b }: StreamRecord): number {
  return (
    b.ApproximateCreationDateTime - a.ApproximateCreationDateTime ||
    (BigInt(b.SequenceNumber) > BigInt(a.SequenceNumber) ? 1 : -1)
  );
}
