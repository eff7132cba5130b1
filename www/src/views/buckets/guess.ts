// The keys that a new table gets if nobody says otherwise.
import type { Item } from '../../backend/backend.js';
import type { TableDescription } from '../../data/table.js';
import {
  indexDraftsOf,
  type KeyType,
  newRequest,
  type TableRequest,
  withIndexes,
  withKey,
  withType,
} from '../../data/table-request.js';

/** The keys and indexes of the table that was exported. An import cannot make local indexes. */
export function likeTable(table: TableDescription): TableRequest {
  const { KeySchema, AttributeDefinitions } = table;
  // A description has fields that a request must not have.
  const indexes = indexDraftsOf(table as unknown as TableRequest).flatMap(({ source, ...draft }) =>
    draft.isLocal ? [] : [draft],
  );
  return withIndexes({ ...newRequest(''), KeySchema, AttributeDefinitions }, indexes);
}

/** The attributes that tell the items apart: one if that is enough, or else two. */
export function guessed(items: readonly Item[]): TableRequest {
  const [first, ...others] = items;
  const isKey = (name: string) => [first, ...others].every((item) => keyType(item, name) !== undefined);
  const names = Object.keys(first ?? {})
    .filter(isKey)
    .sort((one, other) => Number(isCalledKey(other)) - Number(isCalledKey(one)));
  const tellApart = (...some: readonly string[]) =>
    new Set(items.map((item) => JSON.stringify(some.map((name) => item[name])))).size === items.length;
  const one = names.find((name) => tellApart(name));
  const pairs = names.flatMap((name) => names.map((other) => [name, other] as const));
  const [partition, sort] = one === undefined ? (pairs.find((pair) => tellApart(...pair)) ?? [names[0], '']) : [one, ''];
  if (partition === undefined) return newRequest('');
  const request = withKey(newRequest(''), partition, sort);
  const typed = withType(request, partition, keyType(first, partition) ?? 'S');
  return sort === '' ? typed : withType(typed, sort, keyType(first, sort) ?? 'S');
}

function isCalledKey(name: string): boolean {
  return /^(id|pk|sk|key)$|_?id$/i.test(name);
}

function keyType(item: Item | undefined, name: string): KeyType | undefined {
  const [type] = Object.keys((item && Object.hasOwn(item, name) && item[name]) || {});
  return type === 'S' || type === 'N' || type === 'B' ? type : undefined;
}
