// A replica's access to its engine: commits that change items and the outbox together, and the reads that prepare them.

import { fromBase64, toBase64 } from '../../../base/codec/base64-json.js';
import { deadlineTimer } from '../../../base/host-timers.js';
import { Queue } from '../../../base/queue.js';
import type { Operations } from '../../../database/client/operations.js';
import type { Engine } from '../../../database/engine/engine.js';
import type { OutboxHooks } from '../../../database/engine/replica-hooks.js';
import type { Session } from '../../../database/engine/session.js';
import { keyOf } from '../keys.js';
import type { Action, WireItem } from '../protocol.js';
import { Capture } from './capture.js';
import { OWN_PLACEHOLDER } from './gate.js';
import { Outbox, type Subscription } from './outbox.js';

/** See src/js/engine.rs. */
const SYNC_COMMIT = 1200;
/** The rows of one commit, which bound its memory and the length of its task. */
export const STEP_ROWS_MAX = 2000;

export interface Row {
  readonly table: string;
  /** It has at least the key attributes. */
  readonly key: WireItem;
  /** Null deletes it. */
  readonly item: WireItem | null;
}

export interface Commit {
  readonly rows?: Iterable<Row>;
  /** More rows of one other table, as the JSON of its requests without brackets. */
  readonly requests?: readonly [table: string, json: string];
  /** Changes the outbox. It runs if and when the rows are written. */
  apply(): unknown;
}

const decode = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes);

const STORAGE_WAIT_MS = 2000;

/** Resolves when work of the storage has ended in any way, or seems to hang. */
export const settledOrTimedOut = (work: Promise<void>) =>
  new Promise<void>((resolve) => work.finally(deadlineTimer(resolve, STORAGE_WAIT_MS)).then(resolve, () => resolve()));

export class ReplicaStore implements OutboxHooks {
  readonly outbox: Outbox;
  readonly capture: Capture;
  #admitted: (() => void) | undefined;
  #apply: Commit['apply'] | undefined;
  readonly #queue = new Queue();

  /** `onChange` is called within the engine, and `onStored` once a commit is durable. */
  constructor(
    readonly session: Session,
    readonly db: Operations,
    { user, version }: { user: string; version: number },
    private readonly onChange: (isWrite: boolean) => void,
    private readonly onStored: () => void,
  ) {
    this.outbox = new Outbox(decode(this.#use((engine) => engine.replicaState())), user);
    this.capture = new Capture(this.outbox, version);
    this.changeState(() => {});
  }

  /** Changes the outbox at once, without waiting for the storage. */
  changeState(change: () => unknown): void {
    change();
    this.#use((engine) => engine.attachOutbox(this, this.outbox.state.takeChanges()));
  }

  #use<Result>(call: (engine: Engine) => Result): Result {
    return this.session.use(call);
  }

  admit(request: Uint8Array): string {
    try {
      this.#admitted = this.capture.admit(request);
      return '';
    } catch (error) {
      const { name, message } = error as Error;
      return name[0] + message;
    }
  }

  confirm(isCommit: boolean): string {
    if (isCommit) this.#apply!();
    else this.#admitted!();
    this.#admitted = undefined;
    this.onChange(!isCommit);
    return this.outbox.state.takeChanges();
  }

  /** Runs `work` after the earlier ones. Meanwhile only the application's writes change the replica. */
  exclusive<Result>(work: () => Promise<Result>): Promise<Result> {
    return this.#queue.run(work);
  }

  /** Commits and stores what `prepare` returns. No write is executed between the two. Call it within {@link exclusive}. */
  async commitRows(prepare: () => Commit): Promise<void> {
    const { session } = this;
    // The engine executes writes in order, so one that is queued would come first.
    for (let waits = 0, queued = session.whenExecuted(); queued; queued = session.whenExecuted()) {
      // Overlapping cache misses may never leave the queue empty.
      if (waits++ > 0) session.holdCalls(settledOrTimedOut(queued));
      await queued;
    }
    const { apply, rows, requests } = prepare();
    await this.commit(apply, rows, requests);
  }

  /** The same for a change that does not depend on the writes before it. */
  async commit(apply: Commit['apply'], rows: Commit['rows'] = [], requests?: Commit['requests']): Promise<void> {
    this.#apply = apply;
    try {
      await this.session
        .executeOnce(SYNC_COMMIT, new TextEncoder().encode(this.#batchOf(rows, requests)), { read: () => undefined })
        ?.promise();
    } finally {
      this.#apply = undefined;
    }
    try {
      await this.session.flush();
    } catch (error) {
      void this.session.whenRecovered().then((isStored) => isStored && this.onStored());
      throw error;
    }
    this.onStored();
  }

  requestOf({ table, key, item }: Row): object {
    return item ? { PutRequest: { Item: item } } : { DeleteRequest: { Key: keyOf(this.outbox.keyNames.get(table)!, key) } };
  }

  #batchOf(rows: Iterable<Row>, requests?: Commit['requests']): string {
    const RequestItems: Record<string, object[]> = Object.create(null);
    for (const row of rows) {
      RequestItems[row.table] ??= [];
      RequestItems[row.table]!.push(this.requestOf(row));
    }
    const others = JSON.stringify(RequestItems).slice(1, -1);
    const own = requests?.[1] ? `${JSON.stringify(requests[0])}:[${requests[1]}]` : '';
    return `{"RequestItems":{${own}${own && others && ','}${others}}}`;
  }

  /** The row after an action; undefined if that fails. */
  evaluate(action: Action, row: Row): Row | undefined {
    const json = this.#use((engine) => engine.evaluate(JSON.stringify({ TransactItems: [action] }), this.#batchOf([row])));
    return json && { ...row, item: JSON.parse(decode(json)) };
  }

  /** The next keys of a partition's local items, and the bytes that were read. @throws ValidationException if its key is invalid */
  async keysOf({ TableName, Key, names }: Subscription, after?: WireItem) {
    const placeholders = names.map((_, at) => (at === 0 ? OWN_PLACEHOLDER : '#1'));
    const decoded = (value: object) => JSON.parse(JSON.stringify(value), fromBase64);
    const { Items, LastEvaluatedKey, ConsumedCapacity } = await this.db.query({
      TableName,
      ConsistentRead: true,
      Limit: STEP_ROWS_MAX,
      ReturnConsumedCapacity: 'TOTAL',
      KeyConditionExpression: `${OWN_PLACEHOLDER} = :key`,
      ProjectionExpression: placeholders.join(),
      ExpressionAttributeNames: Object.fromEntries(names.map((name, at) => [placeholders[at], name])),
      ExpressionAttributeValues: decoded({ ':key': Key[names[0]!] }),
      ...(after && { ExclusiveStartKey: decoded(after) }),
    });
    const keys: WireItem[] = JSON.parse(JSON.stringify(Items, toBase64));
    return { keys, hasMore: Boolean(LastEvaluatedKey), bytes: 4096 * ConsumedCapacity!.CapacityUnits! };
  }
}
