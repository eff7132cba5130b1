// Applies `authorize` and `validate` for one request. Each call of a rule gets its own copy of the values.
import { actionParts } from '../keys.js';
import type { Action, SyncError } from '../protocol.js';
import { fromWire, plainKey } from '../values.js';
import { ACCESS_DENIED, invalid, verdictOf } from './errors.js';
import type { Write } from './reader.js';
import { type Image, Store } from './store.js';
import { type Partition, plainPartition, type Table } from './tables.js';
import type { SyncServerOptions, SyncUser } from './types.js';

type Scratch = SyncServerOptions['db'] & { createTable(input: Table['definition']): PromiseLike<unknown>; close(): unknown };

export interface Host {
  /** An empty in-memory database, which evaluates expressions for `validate`. It is closed at the end of the push. */
  openScratch(): Promise<Scratch>;
}

/** The leading writes of a batch that a rule accepts, or the verdict on its first write. */
export type Decision = Write[] | SyncError;

/** A later write is neither rejected nor does it fail the request: the rule may accept it once the earlier ones are committed. */
async function decide(batch: Write[], rule: (write: Write) => Promise<SyncError | undefined>): Promise<Decision> {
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

  constructor(
    readonly options: Pick<SyncServerOptions, 'authorize' | 'validate'>,
    private readonly host: Host,
    private readonly user: SyncUser,
    private readonly warn: (message: string) => void,
  ) {}

  async access(partition: Partition): Promise<'read' | 'write' | undefined> {
    const access: unknown = await this.options.authorize({ user: this.user, ...plainPartition(partition) });
    if (access === true) this.warn("authorize returned true, which denies access: return 'read' or 'write'");
    return access === 'read' || access === 'write' ? access : undefined;
  }

  authorize(batch: Write[]): Promise<Decision> {
    const cache = new Map<string, ReturnType<Rules['access']>>();
    return decide(batch, async ({ used, written }) => {
      for (const { partition } of used) if (!cache.has(partition.id)) cache.set(partition.id, this.access(partition));
      const access = await Promise.all(used.map(({ partition }) => cache.get(partition.id)));
      return used.every((key, at) => (written.includes(key) ? access[at] === 'write' : access[at])) ? undefined : ACCESS_DENIED;
    });
  }

  /** @param images the stored item of each action in the batch, as JSON, which omits the values that the AWS SDK leaves undefined */
  validate(batch: Write[], images: readonly string[]): Promise<Decision> {
    const remaining = images.map((text): Image => JSON.parse(text) ?? undefined);
    return decide(batch, async (write) => {
      const before = remaining.splice(0, write.used.length);
      const after = await this.#evaluate(write, before);
      if (!Array.isArray(after)) return after;
      if (write.actions.some(copiesHiddenAttribute)) return invalid('An update cannot read an attribute named __proto__');
      const changes = write.written.map((key) => {
        const index = write.used.indexOf(key);
        const plain = (image: Image) => image && { ...fromWire(image), ...plainKey(key.Key) };
        return { TableName: key.TableName, oldItem: plain(before[index]), newItem: plain(after[index]) };
      });
      const result = await this.options.validate!({ user: this.user, version: write.version, changes });
      if (result === undefined) this.warn('validate returned undefined, which rejects the write: return true to accept it');
      return result === true ? undefined : invalid((typeof result === 'string' && result) || 'The server rejected the write');
    });
  }

  /** Conditions are evaluated too, so that the rule never sees an image that they exclude. */
  async #evaluate({ actions, used }: Write, before: readonly Image[]): Promise<Image[] | SyncError> {
    const inputs = actions.map((action) => actionParts(action)[1]);
    if (!inputs.some((input) => 'UpdateExpression' in input || 'ConditionExpression' in input))
      return inputs.map(({ Item }) => Item);
    this.#scratch ??= this.host.openScratch();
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
