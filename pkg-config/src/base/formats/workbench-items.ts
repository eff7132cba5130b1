// The sample items of a NoSQL Workbench data model.
import { type AttributeValue, attributeOf, isMap, isTyped, typeDescriptor } from './item.js';
import { NumberText } from './json.js';
import type { TableKeys } from './reader.js';

type JsonObject = Readonly<Record<string, unknown>>;

const objects = (value: unknown): JsonObject[] => (Array.isArray(value) ? value.filter(isMap) : []);

/** The tables of a model, by name; undefined if the value is not a model. */
export function modelTables({ DataModel }: JsonObject): Map<string, JsonObject> | undefined {
  const tables = objects(DataModel).filter((table) => 'KeyAttributes' in table);
  return tables.length === 0 ? undefined : new Map(tables.map((table) => [String(table['TableName']), table]));
}

/** The items of a model's table and its facets, in DynamoDB JSON. */
export function modelItems(table: JsonObject, { keys, types }: TableKeys): JsonObject[] {
  // An empty cell means no attribute, where DynamoDB could not store it.
  const isEmptyCell = (name: string, value: unknown): boolean =>
    isMap(value) && (value['N'] === '' || (value['S'] === '' && types.has(name) && !keys.includes(name)));
  return [table, ...objects(table['TableFacets'])]
    .flatMap(({ TableData }) => objects(TableData))
    .map((item) => fieldsOf(Object.entries(item).filter(([name, value]) => !isEmptyCell(name, value))));
}

function fieldsOf(fields: readonly (readonly [string, unknown])[]): JsonObject {
  return Object.fromEntries(fields.map(([name, value]) => [name, cellValue(value)]));
}

/** Workbench stores what the user typed into a cell: a map or list can hold plain JSON, or repeat its type descriptor. */
function cellValue(value: unknown): AttributeValue {
  if (isTyped(value)) return value;
  if (Array.isArray(value)) return { L: value.map(cellValue) };
  if (!isMap(value)) return attributeOf(value);
  const type = typeDescriptor(value);
  if (type === undefined) return { M: fieldsOf(Object.entries(value)) };
  const content = value[type];
  if (typeDescriptor(content) === type) return cellValue(content);
  if (type === 'M' && isMap(content)) return { M: fieldsOf(Object.entries(content)) };
  if (type === 'L' && Array.isArray(content)) return cellValue(content);
  if (type === 'BOOL' && (content === 'true' || content === 'false')) return { BOOL: content === 'true' };
  if (type === 'NULL') return { NULL: true };
  const text = (element: unknown): unknown =>
    element instanceof NumberText ? element.text : typeof element === 'number' ? String(element) : element;
  return { [type]: Array.isArray(content) ? content.map(text) : text(content) };
}
