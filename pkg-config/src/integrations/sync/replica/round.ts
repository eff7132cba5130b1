// The rounds of a replica: push, pull, rebase. No response is used before it is checked, because a malformed one must not cost a write.
import { itemId } from '../keys.js';
import {
  byteLength,
  type Envelope,
  isOutOfSpace,
  MESSAGE_BYTES_MAX,
  type Page,
  type Pull,
  type PullResult,
  type Push,
  type PushResult,
  type SyncError,
  type SyncRequest,
  syncError,
  VERDICTS,
  type WireItem,
} from '../protocol.js';
import type { Write } from './outbox.js';
import { dropAccepted, rebase, type Staged } from './rebase.js';
import type { ReplicaStore } from './store.js';

const STAGED_BYTES_MAX = 32 * 1024 * 1024;
const BUSY_RESPONSES_MAX = 8;
const PULL_RESPONSES_MAX = 1000;

const malformed = (): Error =>
  syncError('ServiceUnavailable', "The sync response is malformed, or its keys do not match the replica's template");

function check(isValid: boolean): void {
  if (!isValid) throw malformed();
}

export class Rounds {
  /** The size of the current pull's responses. */
  #stagedBytes = 0;
  /** The pages of a pull whose next request has failed. Otherwise a long one might never end on a poor link or a throttled table. */
  #interrupted: [string, Staged][] | undefined;

  constructor(
    private readonly store: ReplicaStore,
    private readonly envelope: () => Envelope,
    private readonly send: (text: string) => Promise<string>,
  ) {}

  async run(): Promise<void> {
    const { store } = this;
    await this.#push();
    for (let isDone = false; !isDone; ) {
      const pulled = await this.#pull();
      isDone = await store.exclusive(() =>
        rebase(store, pulled).catch(async (error) => {
          if (isOutOfSpace(error) && (await dropAccepted(store))) return false;
          throw error;
        }),
      );
    }
  }

  /** `read` may throw anything for a malformed response. */
  async #exchange<Result>(
    body: { push: Push } | { pull: Pull },
    read: (response: { push: PushResult; pull: PullResult }, text: string) => Result,
  ): Promise<Result> {
    const envelope = this.envelope();
    const text = await this.send(JSON.stringify({ ...envelope, ...body } satisfies SyncRequest));
    let error: SyncError | undefined;
    try {
      const response = JSON.parse(text);
      error = response.error;
      check(!error && response.id === envelope.id);
      return read(response, text);
    } catch {
      throw typeof error?.name === 'string' ? syncError(error.name, String(error.message)) : malformed();
    }
  }

  /** Gets an outcome for every write that exists now, and so for every write that was ever sent. */
  async #push(): Promise<void> {
    const { store } = this;
    const { outbox, session } = store;
    await session.whenExecuted();
    let due = [...outbox.classify().open];
    // The server must not apply a write that a crash could still remove here.
    await session.flush();
    while (due.length > 0) {
      const { writer } = due[0]![1];
      let bytes = byteLength(JSON.stringify({ ...this.envelope(), push: { writer, writes: [] } }));
      const end = due.findIndex(([id, write], at) => {
        bytes += outbox.writes.bytesOf(id);
        return write.writer !== writer || (at > 0 && bytes > MESSAGE_BYTES_MAX);
      });
      const sent = end < 0 ? due : due.slice(0, end);
      const writes = sent.map(([, { seq, version, actions }]) => ({ seq, version, actions }));
      const outcomes = await this.#exchange({ push: { writer, writes } }, ({ push }) => outcomesOf(sent, push));
      const apply = () => outcomes.map((outcome, at) => outbox.outcomes.set(sent[at]![0], outcome));
      await store.exclusive(() => store.commit(apply));
      due = due.slice(outcomes.length);
      const open = outcomes.some(Boolean) && outbox.classify().open;
      if (open) due = due.filter(([id]) => open.has(id));
    }
  }

  /** Stages pages until they are one state of the server. */
  async #pull(): Promise<Map<string, Staged>> {
    const { outbox } = this.store;
    const inUse = outbox.partitionsOf(outbox.classify().open);
    let pulled = [...outbox.subscriptions]
      .filter(([id, { isLeaving }]) => !isLeaving || inUse.has(id))
      .map(([id, subscription]): [string, Staged] => [
        id,
        { subscription, cursor: subscription.cursor, isReset: typeof subscription.cursor !== 'string', rows: new Map() },
      ]);
    const interrupted = this.#interrupted;
    const isSame = ([, { subscription }]: [string, Staged], at: number) => subscription === pulled[at]![1].subscription;
    if (interrupted?.length === pulled.length && interrupted.every(isSame)) pulled = interrupted;
    else this.#stagedBytes = 0;
    for (let responses = 0, busy = 0; responses < PULL_RESPONSES_MAX && busy < BUSY_RESPONSES_MAX; responses++) {
      const pull = pulled.map(([, { subscription, cursor }]) => ({
        TableName: subscription.TableName,
        Key: subscription.Key,
        cursor: cursor ?? undefined,
      }));
      this.#interrupted = pulled;
      const state = await this.#exchange({ pull }, ({ pull: { pages, state } }, text) => {
        this.#interrupted = undefined;
        this.#stagedBytes += byteLength(text);
        check(pages.length === pulled.length && ['complete', 'more', 'busy'].includes(state));
        for (const [at, page] of pages.entries()) if (page !== null) stage(...pulled[at]!, page as Page);
        check(state !== 'complete' || pulled.every(([, { cursor }]) => cursor !== undefined));
        return state;
      });
      if (this.#stagedBytes > STAGED_BYTES_MAX)
        throw syncError('LimitExceededException', 'The changes of one round exceed 32 MB: subscribe to less data');
      if (state === 'complete') return new Map(pulled);
      if (state === 'busy') busy += 1;
    }
    throw syncError('PartitionBusyException', 'A subscribed partition changes faster than it can be read');
  }
}

/** The outcomes of the first writes that were sent. */
function outcomesOf(sent: readonly [string, Write][], { through, rejected }: PushResult): (SyncError | null)[] {
  const errors = new Map(rejected.map(({ seq, name, message }) => [seq, { name, message }]));
  const count = sent.findIndex(([, { seq }]) => seq === through) + 1;
  const outcomes = sent.slice(0, count).map(([, { seq }]) => errors.get(seq) ?? null);
  check(count > 0 && outcomes.filter(Boolean).length === rejected.length);
  check(rejected.every(({ name, message }) => VERDICTS.includes(name) && typeof message === 'string'));
  return outcomes;
}

function stage(partition: string, staged: Staged, { cursor, isReset, items = [], deleted = [] }: Page): void {
  const { TableName: table, names } = staged.subscription;
  check(Array.isArray(items) && Array.isArray(deleted) && (cursor === null ? items.length === 0 : typeof cursor === 'string'));
  if (isReset || cursor === null) {
    staged.isReset = true;
    staged.rows.clear();
  }
  staged.cursor = cursor;
  // Ids are JSON arrays, so that of an item continues that of its partition.
  const prefix = partition.slice(0, -1);
  const add = (key: WireItem, item: WireItem | null): void => {
    const id = itemId(table, names, key);
    check(id.startsWith(prefix));
    staged.rows.set(id, { table, key, item });
  };
  for (const key of deleted) add(key, null);
  for (const item of items) add(item, item);
}
