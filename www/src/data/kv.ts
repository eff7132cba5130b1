// The items of a key-value store: what a person's edit becomes, and how an item is shown. See "Key-value items" in docs/reference/formats.md.
import { base64, decodeBase64 } from '../../../pkg-config/src/base/bytes.js';
import { entryOf, expiryAttributes, groupOf, itemKey, valueAttribute } from '../../../pkg-config/src/kv/items.js';
import { differences, knownAttributes, withNewVersion } from '../../../pkg-config/src/kv/recognition.js';
import { kvTable } from '../../../pkg-config/src/kv/table.js';
import { parse } from '../../../pkg-config/src/kv/tagged-json.js';
import type { AttributeValue, Item } from '../backend/backend.js';
import { formatJson, JsonSyntaxError, parseJson, scanJson } from '../backend/json.js';
import { comparableNumber, type Difference, isSame, withAttribute, withDifferences } from './changes.js';
import { isNumber } from './order.js';
import { cellText, itemOf, visible } from './plain-json.js';
import { definedType, keyNamesOf, keyOf, type TableDescription } from './table.js';
import { parseTime, TIME_EXAMPLES } from './time.js';
import { branchesOf, typeOfValue } from './tree.js';
import { dateAndTime } from './words.js';

export { groupOf };

const ATTRIBUTES = ['pk', 'sk', 'val', 'doc', 'snowglobeBytes', 'snowglobeLarge', 'version', 'expiresMs', 'expires'];
/** Milliseconds per unit of the two attributes that hold the expiry. */
const EXPIRY_UNITS = { expiresMs: 1, expires: 1_000 };
/** Indentation can make a text hundreds of times as long, and a text field with that many lines takes seconds to lay out. */
const INDENTED_MAX = 100_000;

/** The names that the console shows, each with its stored attribute. A value can also be in `doc`. */
export const KV_ATTRIBUTES: ReadonlyMap<string, string> = new Map([
  ['key', 'sk'],
  ['value', 'val'],
  ['expiry', 'expiresMs'],
]);
/** Saving derives these, so the grid and the editor hide them. */
export const KV_INTERNAL = ['pk', 'version', 'expires', 'snowglobeLarge'];

/** The name that the console shows for a stored attribute. */
export function kvLabel(name: string): string {
  return [...KV_ATTRIBUTES].find(([, stored]) => stored === (name === 'doc' ? 'val' : name))?.[0] ?? name;
}

/** A path in an item of any table, as the editor names it. */
export function pathLabel(table: TableDescription, [first = '', ...rest]: readonly string[]): string {
  return [isKvTable(table) ? kvLabel(first) : first, ...rest].join('.');
}

/** The draft of a new item. It has `doc`, because `val` would store `false` or `5` as a string. Saving derives the other attributes. */
export const KV_TEMPLATE: Item = { sk: { S: '' }, doc: { S: '' } };

export function isKvTable(table: TableDescription): boolean {
  return (
    table.TableName === kvTable.TableName &&
    kvTable.KeySchema.every(
      ({ AttributeName }, at) =>
        table.KeySchema[at]?.AttributeName === AttributeName && definedType(table, AttributeName) === 'S',
    )
  );
}

/**
 * The item that `kv.set()` would store for a draft, without a version.
 *
 * @param base the item that the draft began with, which shows what was edited
 * @throws Error that says why the draft cannot be stored
 */
export function kvItem(draft: Item, base: Item): Item {
  const extra = Object.keys(draft).find((name) => !ATTRIBUTES.includes(name));
  if (extra !== undefined) {
    // The JSON views show the stored attributes.
    const stored = KV_ATTRIBUTES.get(extra);
    if (stored !== undefined) throw new Error(`${extra}: in JSON, this attribute is called ${stored}`);
    throw new Error(`${extra.slice(0, 40)}: the store does not keep this attribute. Use value or expiry, or remove it`);
  }
  const key = editedKey(draft, base);
  const stored = Object.entries(valueAttribute(editedValue(draft)));
  const value = Object.fromEntries(stored.map(([name, one]) => [name, one instanceof Uint8Array ? { B: base64(one) } : one]));
  const expiresMs = editedExpiry(draft, base);
  return itemOf({ ...key, ...value, ...(expiresMs !== undefined && expiryAttributes(expiresMs)) });
}

function editedKey(draft: Item, base: Item): { pk: string; sk: string } {
  if (!stringIn(draft, 'sk')) throw new Error('key: enter the key, as a string');
  const key = itemKey(stringIn(draft, 'sk') as string);
  const pk = draft['pk'] === undefined ? '' : stringIn(draft, 'pk');
  const repeatsNewKey = pk === key.sk && key.sk !== stringIn(base, 'sk');
  // Any other `pk` was meant as a part of the key, and would be lost.
  if (pk !== '' && pk !== key.pk && !repeatsNewKey && !isSame(draft['pk'], base['pk']))
    throw new Error('pk: it is derived from the key. Put the whole key in sk, and remove pk');
  return key;
}

function editedValue({ val, doc, snowglobeBytes }: Item): unknown {
  if (val !== undefined && doc !== undefined) throw new Error('The item has two values, in val and doc. Remove one of them');
  if (val !== undefined) return explained('value', () => nativeValue(val));
  if (doc === undefined) throw new Error('The item needs a value. Add the attribute value');
  const json = doc['S'];
  if (typeof json !== 'string') throw new Error('value: doc must be a string of JSON. To store this value, rename it to val');
  if (json.trim() === '') throw new Error('value: enter it as JSON, such as 5, false or "text"');
  const parseExactly = () => {
    // Unlike `parse`, it locates a syntax error, and rejects a duplicate name.
    parseJson(json);
    scanJson(json, (token, start, end) => token === 'number' && exactNumber(json.slice(start, end)));
    return parse(json, bytesIn(snowglobeBytes));
  };
  return explained('value', parseExactly, json);
}

/** Adds the attribute to the message of an error, and the position of a syntax error in `json`. */
function explained<Result>(name: string, read: () => Result, json = ''): Result {
  try {
    return read();
  } catch (error) {
    const lines = error instanceof JsonSyntaxError ? json.slice(0, error.offset).split('\n') : undefined;
    const position = lines ? `, line ${lines.length}, column ${(lines.at(-1) as string).length + 1}` : '';
    throw new Error(`${name}${position}: ${(error as Error).message}`);
  }
}

function nativeValue(value: AttributeValue): unknown {
  const type = typeOfValue(value);
  const children = branchesOf(value).map(([name, child]) => [name, nativeValue(child)] as const);
  switch (type) {
    case 'S':
    case 'BOOL':
      return value[type];
    case 'NULL':
      return null;
    case 'N':
      // DynamoDB has no negative zero.
      return exactNumber(value['N'] as string) || 0;
    case 'B':
      return decodeBase64(value['B'] as string);
    case 'M':
      return Object.fromEntries(children);
    case 'L':
      return children.map(([, child]) => child);
    default:
      return new Set(children.map(([, child]) => child));
  }
}

function exactNumber(text: string): number {
  const number = Number(text);
  if (comparableNumber(String(number)) === comparableNumber(text)) return number;
  throw new Error(`JavaScript would round ${text.slice(0, 40)} to ${number}. Store it as a string`);
}

/** Above the limit of `ttlMs`, because stored keys can expire this late, and must stay editable. */
const EXPIRY_AHEAD_MS_MAX = 1e15;

/** An edit of either attribute is an edit of the expiry. */
function editedExpiry(draft: Item, base: Item): number | undefined {
  const names = ['expiresMs', 'expires'] as const;
  const edited = names.filter((name) => !isSame(draft[name], base[name]));
  const [name, other] = (edited.length > 0 ? edited : names).filter((one) => draft[one] !== undefined);
  if (name === undefined) return undefined;
  const ms = draftTime(draft[name], name);
  if (ms === undefined || ms > Date.now() + EXPIRY_AHEAD_MS_MAX)
    throw new Error(
      name === 'expires'
        ? 'expires: it must be a whole number (N) of seconds since 1970'
        : `expiry: enter a time, such as ${TIME_EXAMPLES}, or whole milliseconds since 1970`,
    );
  if (edited.length > 0 && other !== undefined && !hasOneExpiry(draft))
    throw new Error('expiry and expires are different times. Remove one of them');
  // The store would treat the saved key as absent, and TTL would delete it.
  if (ms <= Date.now()) throw new Error(`${kvLabel(name)}: ${dateAndTime(ms)} is in the past. Change or remove it`);
  return ms;
}

function hasOneExpiry({ expiresMs, expires }: Item): boolean {
  const ms = timeIn(expiresMs, 'expiresMs');
  return ms !== undefined && isSame(expires, { N: String(expiryAttributes(ms).expires) });
}

/** The key under which saving stores a draft. */
export function storedKey(table: TableDescription, draft: Item): Item {
  const sk = isKvTable(table) ? stringIn(draft, 'sk') : undefined;
  return sk === undefined ? keyOf(table, draft) : { pk: { S: groupOf(sk) ?? sk }, sk: { S: sk } };
}

/** Every write to a store needs a new version, or a conditional write of the application could overwrite it. It validates nothing. */
export function versioned(table: TableDescription, item: Item): Item {
  return withNewVersion(keysOf(table), item) as Item;
}

/** The attributes in which two items differ, apart from a store's version. */
export function differingContent(table: TableDescription, item: Item, stored: Item): string[] {
  return differences(keysOf(table), item, stored);
}

export function isSameContent(table: TableDescription, one: Item, other: Item): boolean {
  return differingContent(table, one, other).length === 0;
}

/** What a sample of a table's items says about the columns of a file. */
export function sampledAttributes(table: TableDescription, items: readonly Item[]) {
  return knownAttributes(keysOf(table), items);
}

/** The default name alone does not make a table a store. */
const keysOf = (table: TableDescription) => ({ name: isKvTable(table) ? table.TableName : undefined, keys: keyNamesOf(table) });

/** Applies edits to a newer state of an item. In a store, an edited value replaces one that has moved between `val` and `doc`. */
export function withEdits(table: TableDescription, now: Item, edits: readonly Difference[]): Item {
  const hasMoved = (name: string) =>
    now[name] === undefined && edits.some(({ path, was, wanted }) => path[0] === name && was && wanted);
  const isReplaced = isKvTable(table) && (hasMoved('val') || hasMoved('doc'));
  return withDifferences(isReplaced ? without(now, 'val', 'doc') : now, edits);
}

/** The draft of a duplicate, without the attributes that saving derives. */
export function kvCopy(item: Item): Item {
  return without(item, 'pk', 'version', ...(hasOneExpiry(item) ? ['expires'] : []));
}

/** Why the store cannot return an item: in a few words, and in full. */
export function kvDefect(item: Item): { readonly label: string; readonly message: string } | undefined {
  const { val, doc, snowglobeBytes } = item;
  const [pk = '', sk = ''] = [stringIn(item, 'pk'), stringIn(item, 'sk')];
  const home = groupOf(sk) ?? sk;
  if (pk !== home)
    return { label: 'Wrong pk', message: visible(`The store cannot find this item, because its pk must be ${home}`) };
  try {
    const scalar = bytesIn(val) ?? (val?.['N'] ? Number(val['N']) : val?.['S']);
    entryOf({ pk, sk, val: scalar ?? val, doc: doc?.['S'], snowglobeBytes: bytesIn(snowglobeBytes) });
    return undefined;
  } catch (error) {
    return { label: 'Unreadable', message: visible((error as Error).message) };
  }
}

/** The attribute that holds the value. A number in `doc` is returned as a number, so that it sorts among the others. */
export function kvValue({ val, doc }: Item): AttributeValue | undefined {
  const json = doc?.['S'];
  return val ?? (typeof json === 'string' && json.length < 40 && isNumber(json) ? { N: json } : doc);
}

/** The value on one line. A string has quotes, or it would look like the JSON in `doc`. */
export function kvValueText({ val, doc }: Item): string {
  return typeof val?.['S'] === 'string' ? visible(JSON.stringify(val['S'])) : cellText(val ?? doc).replace(/\n\s*/g, ' ');
}

/** When an item expires, in epoch milliseconds. With `expires` alone, only TTL removes it. */
export function kvExpiry({ expiresMs, expires }: Item): number | undefined {
  return timeIn(expiresMs, 'expiresMs') ?? timeIn(expires, 'expires');
}

/** The time in an attribute of the expiry, in epoch milliseconds; undefined for another attribute, or one that holds no date. */
export function timeIn(value: AttributeValue | undefined, name: string): number | undefined {
  const units = Number(value?.['N'] || Number.NaN);
  if (!Object.hasOwn(EXPIRY_UNITS, name) || !Number.isInteger(units)) return undefined;
  const ms = units * EXPIRY_UNITS[name as keyof typeof EXPIRY_UNITS];
  return Number.isNaN(new Date(ms).getTime()) ? undefined : ms;
}

/** Like `timeIn`, but in a draft the expiry can also be a date in a string. */
export function draftTime(value: AttributeValue | undefined, name: string): number | undefined {
  const date = name === 'expiresMs' ? value?.['S'] : undefined;
  return timeIn(typeof date === 'string' ? { N: String(parseTime(date)) } : value, name);
}

/** The text of `doc`, indented or compact. Numbers keep their digits, and invalid JSON is returned unchanged. */
export function formatDoc(json: string, style: 'indented' | 'compact'): string {
  try {
    return formatJson(parseJson(json), style === 'indented' && json.length <= INDENTED_MAX ? 2 : undefined);
  } catch (error) {
    if (error instanceof JsonSyntaxError) return json;
    throw error;
  }
}

const bytesIn = (value: AttributeValue | undefined) =>
  typeof value?.['B'] === 'string' ? decodeBase64(value['B']) : undefined;
const stringIn = (item: Item, name: string) => item[name]?.['S'] as string | undefined;
const without = (item: Item, ...names: string[]) => names.reduce((rest, name) => withAttribute(rest, name, undefined), item);
