// Applies `authorize`, `transform` and `validate` for one request. Each call of a rule gets its own copy of the values.
import { actionParts } from '../keys.js';
import type { Action } from '../protocol.js';
import { fromWire, plainKey } from '../values.js';
import { isSelfContained } from './conditions.js';
import { documentClient } from './doc.js';
import { ACCESS_DENIED, invalid, verdictOf } from './errors.js';
import type { Write } from './reader.js';
import { type Image, Store } from './store.js';
import { type Partition, plainPartition, type Table, type Tables } from './tables.js';
import { type Failure, failureOf, plainWrite, type Transformed, transformed } from './transform.js';
import type { SyncServerOptions, SyncUser } from './types.js';

type Scratch = SyncServerOptions['db'] & { createTable(input: Table['definition']): PromiseLike<unknown>; close(): unknown };

export interface Host {
  /** An empty in-memory database, which evaluates expressions for `validate`. It is closed at the end of the push. */
  openScratch(): Promise<Scratch>;
  /** Whether `db` is a Snowglobe database, whose tables the server follows. */
  readonly isSnowglobe: boolean;
}

/** The state shared by the requests of a server instance. */
export interface RuleContext {
  readonly options: Pick<SyncServerOptions, 'authorize' | 'transform' | 'validate'>;
  readonly host: Host;
  readonly store: Store;
  readonly tables: Tables;
  warn(message: string): void;
  /** Whether a rule has ever used `doc`. */
  hasRead: boolean;
}

/** The leading writes of a batch that a rule accepts, or the failure of its first write. */
export type Decision = Transformed[] | Failure;

/** A later write is neither rejected nor does it fail the request: the rule may accept it once the earlier ones are committed. */
async function decide(batch: Write[], rule: (write: Write, index: number) => Promise<Failure | undefined>): Promise<Decision> {
  const verdicts = batch.map(rule);
  const end = (await Promise.allSettled(verdicts)).findIndex((result) => result.status === 'rejected' || result.value);
  return (await verdicts[0]) ?? (end < 0 ? batch : batch.slice(0, end));
}

/** The AWS SDK does not return an attribute named `__proto__`, so an update could copy a value that `validate` has not seen. */
function copiesHiddenAttribute({ Update }: Action): boolean {
  const [, ...operands] = Update?.UpdateExpression?.replace(/[\w#.[\]]+\s*=/g, '=').split('=') ?? [];
  return (operands.join().match(/#\w+/g) ?? []).some((name) => Update?.ExpressionAttributeNames?.[name] === '__proto__');
}

export class Rules {
  #scratch: Promise<Scratch> | undefined;
  readonly #scratchTables = new Map<Table, PromiseLike<unknown>>();

  /** By `seq`, the items and tables that the rules have read for the writes of the current batch. */
  readonly #reads = new Map<number, Set<string>>();

  constructor(
    readonly context: RuleContext,
    readonly user: SyncUser,
  ) {}

  #doc(onRead: (id: string) => unknown) {
    return documentClient(this.context.store, this.context.tables, (id) => {
      this.context.hasRead = true;
      onRead(id);
    });
  }

  #noteRead({ seq }: Write, id: string): void {
    this.#reads.set(seq, (this.#reads.get(seq) ?? new Set<string>()).add(id));
  }

  readsOf({ seq }: Write): string[] {
    return [...(this.#reads.get(seq) ?? [])];
  }

  async access(partition: Partition, reads: string[] = []): Promise<'read' | 'write' | undefined> {
    const doc = this.#doc((id) => reads.push(id));
    const access: unknown = await this.context.options.authorize({ user: this.user, ...plainPartition(partition), doc });
    if (access === true) this.context.warn("authorize returned true, which denies access: return 'read' or 'write'");
    return access === 'read' || access === 'write' ? access : undefined;
  }

  /** It starts a batch. */
  authorize(batch: Write[]): Promise<Decision> {
    this.#reads.clear();
    const cache = new Map<string, { result: ReturnType<Rules['access']>; reads: string[] }>();
    return decide(batch, async (write) => {
      const { used, written } = write;
      const calls = used.map(({ partition }) => {
        const reads: string[] = [];
        if (!cache.has(partition.id)) cache.set(partition.id, { result: this.access(partition, reads), reads });
        return cache.get(partition.id)!;
      });
      const access = await Promise.all(calls.map(({ result }) => result));
      for (const { reads } of calls) for (const id of reads) this.#noteRead(write, id);
      return used.every((key, at) => (written.includes(key) ? access[at] === 'write' : access[at])) ? undefined : ACCESS_DENIED;
    });
  }

  async transform(batch: Write[]): Promise<Decision> {
    const { options, tables } = this.context;
    if (!options.transform) return batch;
    const writes: Transformed[] = [...batch];
    const decision = await decide(batch, async (write, index) => {
      if (!write.actions.every((action) => isSelfContained(actionParts(action)[1])))
        return invalid('An expression has an undefined placeholder, or unbalanced parentheses');
      const doc = this.#doc((id) => this.#noteRead(write, id));
      const result = await options.transform!({ user: this.user, version: write.version, ...plainWrite(write), doc });
      try {
        if (result !== undefined) writes[index] = transformed(write, result, tables);
        return undefined;
      } catch (error) {
        return { ...invalid(Object(error).message), probe: write.actions };
      }
    });
    return Array.isArray(decision) ? writes.slice(0, decision.length) : decision;
  }

  /** @param images the stored item of each action in the batch, as JSON, which omits the values that the AWS SDK leaves undefined */
  validate(batch: Write[], images: readonly string[]): Promise<Decision> {
    const remaining = images.map((text): Image => JSON.parse(text) ?? undefined);
    return decide(batch, async (write) => {
      const before = remaining.splice(0, write.used.length);
      const after = await this.#evaluate(write, before);
      if (!Array.isArray(after)) return failureOf(write, after);
      if (write.actions.some(copiesHiddenAttribute)) return invalid('An update cannot read an attribute named __proto__');
      const changes = write.written.map((key) => {
        const index = write.used.indexOf(key);
        const plain = (image: Image) => image && { ...fromWire(image), ...plainKey(key.Key) };
        return { TableName: key.TableName, oldItem: plain(before[index]), newItem: plain(after[index]) };
      });
      const doc = this.#doc((id) => this.#noteRead(write, id));
      const result = await this.context.options.validate!({ user: this.user, version: write.version, changes, doc });
      if (result === undefined)
        this.context.warn('validate returned undefined, which rejects the write: return true to accept it');
      return result === true ? undefined : invalid((typeof result === 'string' && result) || 'The server rejected the write');
    });
  }

  /** Conditions are evaluated too, so that the rule never sees an image that they exclude. */
  async #evaluate(write: Write, before: readonly Image[]): Promise<Image[] | Failure> {
    const { used } = write;
    const actions = write.actions.slice(0, used.length);
    const inputs = actions.map((action) => actionParts(action)[1]);
    if (!inputs.some((input) => 'UpdateExpression' in input || 'ConditionExpression' in input))
      return inputs.map(({ Item }) => Item);
    this.#scratch ??= this.context.host.openScratch();
    const db = await this.#scratch;
    const store = new Store(db);
    for (const [index, { TableName, Key, partition }] of used.entries()) {
      const [{ table }, Item] = [partition, before[index]];
      if (!this.#scratchTables.has(table)) this.#scratchTables.set(table, db.createTable(table.definition));
      await this.#scratchTables.get(table);
      await store.write([Item ? { Put: { TableName, Item } } : { Delete: { TableName, Key } }]);
    }
    try {
      await store.write(actions);
      return await store.get(used);
    } catch (error) {
      return verdictOf(error, actions.length) ?? (await Promise.reject(error));
    } finally {
      // The items of a whole push may not fit in memory.
      await store.write(used.map(({ TableName, Key }) => ({ Delete: { TableName, Key } })));
    }
  }

  async close(): Promise<void> {
    await (await this.#scratch)?.close();
  }
}
