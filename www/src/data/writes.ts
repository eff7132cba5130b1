// Requests that write one item, each with a condition: nothing is written over that nobody has seen.
import type { AttributeValue, Document, Item } from '../backend/backend.js';
import { type Difference, differences } from './changes.js';
import { ITEM_BYTES_MAX, valueBytes } from './size.js';
import { keyNamesOf, keyOf, type TableDescription, valueIn } from './table.js';

/** A request, and the operation that it is for. */
export interface Write {
  readonly operation: 'PutItem' | 'UpdateItem' | 'DeleteItem';
  readonly input: Document;
}

/** What one expression may have. */
const TEXT_MAX = 4_096;
const OPERATORS_MAX = 300;

/** No expression can hold the large value of a key-value store. Its version is compared instead. */
const isLarge = (value: AttributeValue | undefined) => value !== undefined && valueBytes(value) > ITEM_BYTES_MAX;

/** Makes an item, unless there is one with its key. */
export function creation(table: TableDescription, item: Item): Write {
  const words = new Words();
  const ConditionExpression = `attribute_not_exists(${words.name(keyNamesOf(table)[0] ?? '')})`;
  return { operation: 'PutItem', input: { TableName: table.TableName, Item: item, ConditionExpression, ...words.input() } };
}

/**
 * Makes `after` of `before` by writing only what differs, if that still is as it was. Undefined if no expression can say it: then there is
 * `replacement`. With `comparesAll`, the other attributes must be unchanged too.
 */
export function update(table: TableDescription, before: Item, after: Item, comparesAll = false): Write | undefined {
  const words = new Words();
  const wanted = differences(before, after);
  if (wanted.some((one) => isLarge(one.was) || isLarge(one.wanted))) return undefined;
  const [sets, removals] = [wanted.filter((one) => one.wanted !== undefined), wanted.filter((one) => one.wanted === undefined)];
  const UpdateExpression = [
    ['SET', sets.map(({ path, wanted: value }) => `${words.path(path)}=${words.value(value as AttributeValue)}`)] as const,
    ['REMOVE', removals.map(({ path }) => words.path(path))] as const,
  ]
    .filter(([, parts]) => parts.length > 0)
    .map(([clause, parts]) => `${clause} ${parts.join(',')}`)
    .join(' ');
  const conditions = [
    // An update of an item that is gone would make one of the changed attributes alone.
    `attribute_exists(${words.name(keyNamesOf(table)[0] ?? '')})`,
    ...[...wanted, ...(comparesAll ? differences(before, {}) : [])].flatMap((difference) => words.unchanged(difference)),
  ];
  const ConditionExpression = conditions.join(' AND ');
  if (UpdateExpression.length > TEXT_MAX || ConditionExpression.length > TEXT_MAX || conditions.length * 2 > OPERATORS_MAX)
    return undefined;
  const Key = keyOf(table, before);
  return {
    operation: 'UpdateItem',
    input: { TableName: table.TableName, Key, UpdateExpression, ConditionExpression, ...words.input() },
  };
}

/** Puts `after` in place of `before`, if that still is as it was read. */
export function replacement(table: TableDescription, before: Item, after: Item): Write {
  const changed = differences(before, after).map(({ path }) => path[0] ?? '');
  return { operation: 'PutItem', input: { TableName: table.TableName, Item: after, ...unchangedItem(table, before, changed) } };
}

/** Deletes `before`, if it still is as it was read. */
export function deletion(table: TableDescription, before: Item): Write {
  return {
    operation: 'DeleteItem',
    input: { TableName: table.TableName, Key: keyOf(table, before), ...unchangedItem(table, before, []) },
  };
}

/** As many attributes as one expression can compare, whatever they are called. */
const COMPARED_MAX = 130;

/**
 * The condition that a whole item is as it was read. Of an item with very many attributes it compares a part, those that are to change
 * first: whoever writes compares the others by reading the item just before.
 */
function unchangedItem(table: TableDescription, before: Item, changed: readonly string[]): Document {
  const words = new Words();
  const names = new Set([...keyNamesOf(table), ...changed, ...Object.keys(before)]);
  const conditions = [...names]
    .slice(0, COMPARED_MAX)
    .flatMap((name) => words.unchanged({ path: [name], was: valueIn(before, name), wanted: undefined }));
  return { ConditionExpression: conditions.join(' AND '), ...words.input() };
}

/** Short words that stand for the names and values of an expression. */
class Words {
  readonly #names = new Map<string, string>();
  readonly #values: AttributeValue[] = [];

  name(name: string): string {
    const word = this.#names.get(name) ?? `#${this.#names.size.toString(36)}`;
    this.#names.set(name, word);
    return word;
  }

  path(path: readonly string[]): string {
    return path.map((name) => this.name(name)).join('.');
  }

  value(value: AttributeValue): string {
    return `:${(this.#values.push(value) - 1).toString(36)}`;
  }

  /** The conditions that something is as it was. */
  unchanged({ path, was }: Difference): readonly string[] {
    const place = this.path(path);
    if (isLarge(was)) return [`attribute_exists(${place})`];
    if (was !== undefined) return [`${place}=${this.value(was)}`];
    // What is new in a map needs the map.
    const map = path.length > 1 ? [`attribute_exists(${this.path(path.slice(0, -1))})`] : [];
    return [...map, `attribute_not_exists(${place})`];
  }

  input(): Document {
    const values = this.#values.map((value, place) => [`:${place.toString(36)}`, value]);
    return {
      ExpressionAttributeNames: Object.fromEntries([...this.#names].map(([name, word]) => [word, name])),
      ...(values.length > 0 && { ExpressionAttributeValues: Object.fromEntries(values) }),
    };
  }
}
