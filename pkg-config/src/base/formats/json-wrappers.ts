// Finds the items in AWS's requests, responses, exports and data models. The table's key distinguishes an item from a wrapper.
import { FileError } from './file-error.js';
import { isMap, typeDescriptor } from './item.js';
import { scanJson } from './json.js';
import type { WrappedArray } from './json-splitter.js';
import type { TableKeys } from './reader.js';
import { excerpt } from './visible.js';
import { modelItems, modelTables } from './workbench-items.js';

type JsonObject = Readonly<Record<string, unknown>>;

/** The fields that map table names to items or requests. */
const BATCHES = ['RequestItems', 'Responses', 'UnprocessedItems'];
const WRAPPERS = ['Item', 'PutRequest', ...BATCHES];
const RESPONSE = ['Items', 'Count', 'ScannedCount'];

const isObjectArray = (value: unknown): value is unknown[] => Array.isArray(value) && isMap(value[0]);

/** The items that a value wraps; or the value itself. @throws FileError for a batch that has only other tables */
export function unwrap(value: unknown, table: TableKeys, line: number): unknown[] {
  if (!isMap(value) || isItem(value, table.keys)) return [value];
  const models = modelTables(value);
  if (models !== undefined) {
    const model = models.size === 1 ? [...models.values()][0] : models.get(table.name ?? '');
    if (model === undefined) throw otherTables([...models.keys()], table.name, line);
    return modelItems(model, table);
  }
  const inner = WRAPPERS.map((name) => value[name]).find((element) => isMap(element) || Array.isArray(element));
  if (isMap(inner)) return unwrap(inner, table, line);
  const array = value['Items'] ?? inner ?? transactionPuts(value, table, line) ?? tableArray(value, table, line);
  return Array.isArray(array) && (array.length === 0 || isMap(array[0]))
    ? array.flatMap((element) => unwrap(element, table, line))
    : [value];
}

/** Whether a value is one item, bare or as in AWS's exports, so that `findWrappedArray` would find nothing in it. */
export function isSingleItem(value: unknown, { keys }: TableKeys): boolean {
  return isMap(value) && (isItem(value, keys) || (isMap(value['Item']) && Object.keys(value).length === 1));
}

/** A key attribute may have the name of a wrapper's field, such as `Item` or `Count`. */
function isItem(value: JsonObject, keys: readonly string[]): boolean {
  const isResponse = Array.isArray(value['Items']) && value['Count'] === value['Items'].length && 'ScannedCount' in value;
  return keys.some(
    (key) =>
      Object.hasOwn(value, key) &&
      (!isMap(value[key]) || typeDescriptor(value[key]) !== undefined) &&
      !(isResponse && RESPONSE.includes(key)),
  );
}

/** The array of the table in `{"TableName": [...], ...}`. A single array may have any name. */
function tableArray(value: JsonObject, { name }: TableKeys, line: number): unknown {
  if (name !== undefined && Object.hasOwn(value, name)) return value[name];
  const arrays = Object.values(value);
  if (arrays.length === 0 || !arrays.every(isObjectArray)) return undefined;
  if (arrays.length === 1) return arrays[0];
  throw otherTables(Object.keys(value), name, line);
}

/** The table's actions in a TransactWriteItems request. Actions other than puts stay wrapped, and are rejected. */
function transactionPuts({ TransactItems }: JsonObject, { name }: TableKeys, line: number): unknown[] | undefined {
  if (!isObjectArray(TransactItems)) return undefined;
  const actions = TransactItems.map((action) => {
    const [body] = isMap(action) ? Object.values(action) : [];
    return { table: isMap(body) ? body['TableName'] : undefined, content: (action as JsonObject | null)?.['Put'] ?? action };
  });
  const tables = new Set(actions.map(({ table }) => table));
  if (tables.size > 1 && !tables.has(name)) throw otherTables([...tables].map(String), name, line);
  return actions.filter(({ table }) => tables.size === 1 || table === name).map(({ content }) => content);
}

function otherTables(tables: readonly string[], name: string | undefined, line: number): FileError {
  return new FileError(line, `the items are for the tables ${excerpt(tables.join(', '), 200)}, not for ${name ?? 'one table'}`);
}

/**
 * Locates the array that `unwrap` would select in a response or batch, so that its elements can be streamed with their own line numbers.
 * If it finds none, the value is parsed whole.
 */
export function findWrappedArray(text: string, isPrefix: boolean, table: TableKeys): WrappedArray | undefined {
  if (!text.includes('[')) return undefined;
  let fields = fieldsOf(text, 0, table.keys);
  const batch = BATCHES.map((name) => fields?.get(name)).find((offset) => offset !== undefined && text[offset] === '{');
  if (batch !== undefined) fields = fieldsOf(text, batch, table.keys);
  if (fields === undefined || fields.has('TransactItems') || fields.has('DataModel')) return undefined;
  const named = fields.get('Items') ?? (table.name === undefined ? undefined : fields.get(table.name));
  const offset = named ?? (fields.size === 1 ? [...fields.values()][0] : undefined);
  if (offset === undefined || !/^\[\s*\{/.test(text.slice(offset))) return undefined;
  // The named table may follow in the rest of a batch.
  const isBatch = batch !== undefined || /^\[\s*\{\s*"PutRequest"/.test(text.slice(offset));
  return named === undefined && isPrefix && isBatch ? undefined : { offset, depth: batch === undefined ? 1 : 2 };
}

/** A wrapper has a few fields, or one for each table. */
const FIELDS_MAX = 1_000;

/** The offsets of the values in the object at `start`; undefined if the object is an item. */
function fieldsOf(text: string, start: number, keys: readonly string[]): Map<string, number> | undefined {
  const object = text.slice(start);
  const fields = new Map<string, number>();
  let depth = 0;
  let isWrapper = true;
  scanJson(object, (token, from, to) => {
    if (token === '{' || token === '[') depth += 1;
    else if (token === '}' || token === ']') depth -= 1;
    else if (token === 'name' && depth === 1) {
      const name = unquote(object.slice(from, to));
      isWrapper = !keys.includes(name) && fields.size < FIELDS_MAX;
      if (isWrapper) fields.set(name, start + to + object.slice(to).search(/[^\s:]/));
    }
    return depth === 0 || !isWrapper;
  });
  return isWrapper ? fields : undefined;
}

function unquote(quoted: string): string {
  try {
    return JSON.parse(quoted) as string;
  } catch {
    // The syntax error is reported when the object is parsed.
    return quoted;
  }
}
