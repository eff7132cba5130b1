// Turns the requests that a replica's engine executes into writes of its outbox, and rejects those that a server could not repeat.
import { itemId, randomId } from '../keys.js';
import { type Action, type ActionKind, syncError, type WireItem, WRITE_ACTIONS_MAX, WRITER_WRITES_MAX } from '../protocol.js';
import type { Outbox } from './outbox.js';
import { PAGES_TABLE } from './pages.js';

const OUTBOX_BYTES_MAX = 32 * 1024 * 1024;
/** The server's limit, less room for the rest of the message. */
const WRITE_BYTES_MAX = 16_000_000;

const FIELDS = ['ConditionExpression', 'ExpressionAttributeNames', 'ExpressionAttributeValues'];
const FIELDS_BY_KIND = { Put: ['Item'], Update: ['Key', 'UpdateExpression'], Delete: ['Key'], ConditionCheck: ['Key'] };
const LEGACY_FIELDS = ['Expected', 'ConditionalOperator', 'AttributeUpdates'];

/** The engine has validated it. It may have unknown fields, and null for absent ones. */
type Input = Readonly<Record<string, unknown>>;
type Request = [operation: string, input: Input, ...oldItems: [table: string, item: WireItem | null][]];

const decoder = new TextDecoder();

const invalid = (message: string): Error => syncError('ValidationException', message);

export const notSubscribed = (table: string): string => `The replica is not subscribed to this partition of ${table}`;

/** A table may be named by its ARN. */
const tableOf = (input: Input): string => (input.TableName as string).split('/').pop()!;

function actionOf(kind: ActionKind, input: Input): Action {
  if (kind === 'Update' && !input.UpdateExpression) throw invalid('An update of a replica requires an UpdateExpression');
  const action: { TableName: string; [field: string]: unknown } = { TableName: tableOf(input) };
  for (const field of [...FIELDS_BY_KIND[kind], ...FIELDS]) if (input[field]) action[field] = input[field];
  return { [kind]: action };
}

/** The actions of each write. */
function writesOf(operation: string, input: Input): Action[][] {
  if (operation === 'BatchWriteItem') {
    const tables = Object.entries(input.RequestItems as Record<string, Record<string, Input | undefined>[]>);
    return tables.flatMap(([TableName, requests]) =>
      requests.map(({ PutRequest, DeleteRequest }) => [
        actionOf(PutRequest ? 'Put' : 'Delete', { TableName, Item: PutRequest?.Item, Key: DeleteRequest?.Key }),
      ]),
    );
  }
  if (operation === 'TransactWriteItems') {
    const kinds = Object.keys(FIELDS_BY_KIND) as ActionKind[];
    const items = input.TransactItems as Record<string, Input | undefined>[];
    return [items.flatMap((item) => kinds.flatMap((kind) => (item[kind] ? actionOf(kind, item[kind]) : [])))];
  }
  const unsupported = operation.endsWith('Item') ? LEGACY_FIELDS.find((field) => input[field]) : operation;
  if (unsupported) throw invalid(`A replica does not support ${unsupported}: use expressions`);
  return [[actionOf(operation.slice(0, -'Item'.length) as ActionKind, input)]];
}

export class Capture {
  /** Set while `upgrade` may run. */
  isOpening = true;
  /** A new one at each opening, so that the copies of a replica never number different writes alike. */
  #writer = randomId();
  #seq = 0;

  constructor(
    private readonly outbox: Outbox,
    private readonly version: number,
  ) {}

  /** Returns the function that adds the request to the outbox once it has succeeded. @throws the request's error */
  admit(json: Uint8Array): (() => void) | undefined {
    const [operation, input, ...oldItems]: Request = JSON.parse(decoder.decode(json));
    if (operation === 'UpdateTimeToLive') throw invalid('A replica has no TTL: enable it on the server');
    if (input.TableName === PAGES_TABLE && oldItems.length === 0 && !this.outbox.needsPages) return undefined;
    // If only pending writes prevented it, an upgrade that passes its tests would lock out the users who have some.
    if (operation === 'DeleteTable') throw invalid('A replica cannot delete a table: unsubscribe from its partitions instead');
    if (oldItems.length === 0) return undefined;
    if (this.outbox.times.has('signOut')) throw syncError('NotSubscribedException', 'The replica is signing out');
    if (this.isOpening) throw invalid('An upgrade cannot write the items of a replica: migrate them on the server');
    if (json.length > WRITE_BYTES_MAX) throw invalid('A write to a replica and its old items may take at most 16 MB as JSON');
    const writes = writesOf(operation, input);
    for (const actions of writes) this.#checkWrite(actions);
    if (this.outbox.state.bytes + json.length > OUTBOX_BYTES_MAX)
      throw syncError('LimitExceededException', 'The outbox has reached 32 MB: synchronize, or dismiss rejected writes');
    return () => {
      const { images, keyNames } = this.outbox;
      const keep = (id: string, item: WireItem | null) => images.has(id) || images.set(id, item);
      for (const [table, item] of oldItems) if (item) keep(itemId(table, keyNames.get(table)!, item), item);
      for (const actions of writes) {
        for (const { id } of this.outbox.targets(actions)) keep(id, null);
        if (this.#seq === WRITER_WRITES_MAX) [this.#writer, this.#seq] = [randomId(), 0];
        const write = { writer: this.#writer, seq: ++this.#seq, version: this.version, actions };
        this.outbox.writes.set(`${write.writer}:${write.seq}`, write);
      }
    };
  }

  #checkWrite(actions: readonly Action[]): void {
    const written = new Set<string>();
    for (const { partition, table, isWritten } of this.outbox.targets(actions)) {
      const subscription = this.outbox.subscriptions.get(partition);
      if (!subscription || subscription.isLeaving) throw syncError('NotSubscribedException', notSubscribed(table));
      if (isWritten) written.add(partition);
    }
    if (actions.length + 2 * written.size > WRITE_ACTIONS_MAX)
      throw invalid(
        `In a replica, a transaction's actions plus twice its written partitions cannot exceed ${WRITE_ACTIONS_MAX}`,
      );
  }
}
