// Converts between DynamoDB JSON and plain JSON. Values that plain JSON cannot express keep their type descriptor: `{"SS": ["a"]}`,
// `{"B": "..."}`, and `{"N": "..."}` for a number that a double cannot represent.
import { isRecord } from '../checks.js';
import { NumberText } from './json.js';

/** An attribute value in DynamoDB JSON, binary as base64. */
export type AttributeValue = Readonly<Record<string, unknown>>;
/** An item in DynamoDB JSON. */
export type Item = Readonly<Record<string, AttributeValue>>;

export const ATTRIBUTE_TYPES = ['S', 'N', 'B', 'SS', 'NS', 'BS', 'M', 'L', 'BOOL', 'NULL'] as const;
export type AttributeType = (typeof ATTRIBUTE_TYPES)[number];

const TYPES: ReadonlySet<string> = new Set(ATTRIBUTE_TYPES);

/** Whether a result of `parseJson` is a JSON object. */
export function isMap(value: unknown): value is Record<string, unknown> {
  return isRecord(value) && !(value instanceof NumberText);
}

/** The type descriptor of a value: the name of its only field, if that is a DynamoDB type. */
export function typeDescriptor(value: unknown): string | undefined {
  const names = isMap(value) ? Object.keys(value) : [];
  return names.length === 1 && TYPES.has(names[0]!) ? names[0] : undefined;
}

/** Whether a value is DynamoDB JSON at every level, and of one of these types. */
export function isTyped(value: unknown, types: ReadonlySet<string> = TYPES): value is AttributeValue {
  const type = typeDescriptor(value);
  if (type === undefined || !types.has(type)) return false;
  const content = (value as AttributeValue)[type];
  if (type === 'M') return isTypedItem(content);
  if (type === 'BOOL' || type === 'NULL') return typeof content === 'boolean';
  if (type === 'L') return Array.isArray(content) && content.every((element) => isTyped(element));
  if (type.length === 1) return typeof content === 'string';
  return Array.isArray(content) && content.every((element) => typeof element === 'string');
}

function isTypedItem(value: unknown): value is Item {
  return isMap(value) && Object.values(value).every((element) => isTyped(element));
}

/** The type descriptors that can occur in plain JSON. */
export const PLAIN_DESCRIPTORS: ReadonlySet<string> = new Set(['N', 'B', 'SS', 'NS', 'BS', 'M']);
/** The subset that a key can have. */
const KEY_TYPES: ReadonlySet<string> = new Set(['N', 'B']);

/** Converts a value of plain JSON to DynamoDB JSON. */
export function attributeOf(plain: unknown): AttributeValue {
  if (plain === null || plain === undefined) return { NULL: true };
  if (typeof plain === 'string') return { S: plain };
  if (typeof plain === 'number') return { N: String(plain) };
  if (plain instanceof NumberText) return { N: plain.text };
  if (typeof plain === 'boolean') return { BOOL: plain };
  if (Array.isArray(plain)) return { L: plain.map(attributeOf) };
  if (isTyped(plain, PLAIN_DESCRIPTORS)) return plain;
  return { M: itemOf(plain as Record<string, unknown>) };
}

export function itemOf(plain: Readonly<Record<string, unknown>>): Item {
  let item: Record<string, AttributeValue> = {};
  for (const name in plain) {
    // An assignment to this name would set the prototype.
    if (name === '__proto__') item = { ...item, [name]: attributeOf(plain[name]) };
    else item[name] = attributeOf(plain[name]);
  }
  return item;
}

/** Converts a value of DynamoDB JSON to plain JSON. */
export function plainOf(value: AttributeValue): unknown {
  const [type, content] = Object.entries(value)[0] ?? ['NULL', true];
  switch (type) {
    case 'S':
    case 'BOOL':
      return content;
    case 'NULL':
      return null;
    case 'N':
      return String(Number(content)) === content ? Number(content) : value;
    case 'L':
      return (content as AttributeValue[]).map(plainOf);
    case 'M': {
      const map = plainItem(content as Item);
      // A map that looks like a typed value keeps its descriptors, or it would be read back as that value.
      return isTyped(map, PLAIN_DESCRIPTORS) ? value : map;
    }
    default:
      return value;
  }
}

export function plainItem(item: Item): Record<string, unknown> {
  return Object.fromEntries(Object.entries(item).map(([name, value]) => [name, plainOf(value)]));
}

/**
 * Converts an item to plain JSON for a file. With a key of the form `{"N": ...}` or `{"B": ...}`, a reader cannot tell that the item is plain
 * JSON. Next to such a value, maps that resemble a typed value therefore keep their descriptors.
 */
export function exportedItem(item: Item): Record<string, unknown> {
  const plain = plainItem(item);
  if (!Object.values(plain).some((value) => isTyped(value, KEY_TYPES))) return plain;
  return Object.fromEntries(
    Object.entries(plain).map(([name, value]) => [name, typeDescriptor(value) === undefined ? value : item[name]]),
  );
}
