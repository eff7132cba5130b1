// The read-only document client of the rules.
import type { Attributes } from '../../../base/types/document.js';
import type { WireItem } from '../protocol.js';
import { exactItem, toWire } from '../values.js';
import type { Store } from './store.js';
import { type Tables, tableName } from './tables.js';
import type { SyncDocumentClient } from './types.js';

const wire = (item: Attributes | undefined) => item && toWire(item);
const plain = (item: WireItem | undefined) => item && exactItem(item);

/** @param onRead gets the id of the item that is read, or else the name of its table */
export const documentClient = (store: Store, tables: Tables, onRead: (id: string) => void): SyncDocumentClient => ({
  async get({ TableName = '', Key = {}, ProjectionExpression, ExpressionAttributeNames }) {
    const [name, key] = [tableName(TableName), toWire(Key)];
    onRead(tables.get(name)?.keyOf(key)?.id ?? name);
    const projection = { ProjectionExpression, ExpressionAttributeNames };
    const [image] = await store.get([{ TableName, Key: key, projection }]);
    return image ? { Item: exactItem(image) } : {};
  },
  async query({ ExpressionAttributeValues = {}, ExclusiveStartKey, ...query }) {
    onRead(tableName(query.TableName ?? ''));
    const { items, last, Count, ScannedCount } = await store.query(
      query,
      toWire(ExpressionAttributeValues),
      wire(ExclusiveStartKey),
    );
    return { Items: items.map(exactItem), Count, ScannedCount, LastEvaluatedKey: plain(last) };
  },
});
