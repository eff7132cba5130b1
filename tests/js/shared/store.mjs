// A store in memory with conditional writes. Each instance has an adapter of its own, which records its calls.

import { Snowglobe, StorageError } from 'snowglobe';

export const TableName = 'Things';
export const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
};

export class Store {
  /** The limit of {@link bytes}, if set. */
  quota;
  /** Whether an overwrite needs space for both values, as a rename of a temporary file does. */
  copiesOnWrite = false;

  constructor(values = new Map()) {
    this.values = values;
  }

  get bytes() {
    return [...this.values.values()].reduce((sum, { length }) => sum + length, 0);
  }

  /** The keys of a kind, such as `'slot'`. */
  keys(kind) {
    return [...this.values.keys()].filter((key) => key.includes(`/${kind}/`)).sort();
  }

  /** The hooks `before` and `after` get the method and the key of each call, and may wait or throw. */
  adapter() {
    const { values } = this;
    const set = ({ key, value }) => {
      if (value === undefined) return values.delete(key);
      const freed = this.copiesOnWrite ? 0 : (values.get(key)?.length ?? 0);
      if (this.quota !== undefined && this.bytes + value.length - freed > this.quota) {
        throw new StorageError('full', 'the store is full');
      }
      return values.set(key, value.slice());
    };
    const methods = {
      get: (key) => values.get(key),
      list: (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)).sort(),
      put: (key, value) => void set({ key, value }),
      delete: (key) => void set({ key }),
      batch: (operations) => operations.forEach(set),
      create: (key, value) => !values.has(key) && Boolean(set({ key, value })),
    };
    const adapter = { calls: [], maxValueBytes: 60_000 };
    for (const [name, method] of Object.entries(methods)) {
      adapter[name] = async (key, value) => {
        adapter.calls.push(name);
        await adapter.before?.(name, key);
        const result = method(key, value);
        await adapter.after?.(name, key);
        return result;
      };
    }
    return adapter;
  }

  /** Opens an instance until the test ends. */
  async open(t, options = {}) {
    const storage = options.storage ?? this.adapter();
    const db = await Snowglobe.open({ template: TABLE, ...options, storage });
    t.after(() => db.close().catch(() => {}));
    const doc = db.documentClient({ params: { TableName } });
    const get = async (id, ConsistentRead = true) => (await doc.get({ Key: { id }, ConsistentRead })).Item;
    const increment = () =>
      doc.update({ Key: { id: 'counter' }, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } });
    /** Writes enough for several checkpoints, which replace all earlier segments and slots. */
    const churn = async () => {
      for (let n = 0; n < 4; n += 1) {
        await doc.put({ Item: { id: 'churn', n } });
        await db.compact();
      }
    };
    return { db, doc, storage, get, increment, churn };
  }
}
