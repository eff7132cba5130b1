// Items in files: DynamoDB JSON, and plain JSON, in which texts, numbers, lists and maps stand for themselves. What plain JSON cannot say keeps
// its DynamoDB form: `{"SS": ["a"]}`, `{"B": "..."}`, a number with more digits than JavaScript has as `{"N": "..."}`.
import { NumberText } from './json.js';

/** An attribute value in DynamoDB JSON, binary as base64. */
export type AttributeValue = Readonly<Record<string, unknown>>;
/** An item in DynamoDB JSON. */
export type Item = Readonly<Record<string, AttributeValue>>;

const TYPES = new Set(['S', 'N', 'B', 'SS', 'NS', 'BS', 'M', 'L', 'BOOL', 'NULL']);

export function isMap(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof NumberText);
}

/** The type that a value claims to have: the name of its only member, if that names a type. */
export function typeNameOf(value: unknown): string | undefined {
  const names = isMap(value) ? Object.keys(value) : [];
  return names.length === 1 && TYPES.has(names[0]!) ? names[0] : undefined;
}

/** Whether a value is DynamoDB JSON at every level, and of one of these types. */
export function isTyped(value: unknown, types: ReadonlySet<string> = TYPES): value is AttributeValue {
  const type = typeNameOf(value);
  if (type === undefined || !types.has(type)) return false;
  const content = (value as AttributeValue)[type];
  if (type === 'M') return isTypedItem(content);
  if (type === 'BOOL' || type === 'NULL') return typeof content === 'boolean';
  if (type === 'L') return Array.isArray(content) && content.every((member) => isTyped(member));
  if (type.length === 1) return typeof content === 'string';
  return Array.isArray(content) && content.every((member) => typeof member === 'string');
}

/** Whether every attribute has its type written with it. */
export function isTypedItem(value: unknown): value is Item {
  return isMap(value) && Object.values(value).every((member) => isTyped(member));
}

/** The types that plain JSON has no other way to write. */
export const KEPT: ReadonlySet<string> = new Set(['N', 'B', 'SS', 'NS', 'BS', 'M']);
/** Those of them that a key can have. */
const KEY_TYPES: ReadonlySet<string> = new Set(['N', 'B']);

/** The attribute value that a value of plain JSON stands for. */
export function attributeOf(plain: unknown): AttributeValue {
  if (plain === null || plain === undefined) return { NULL: true };
  if (typeof plain === 'string') return { S: plain };
  if (typeof plain === 'number') return { N: String(plain) };
  if (plain instanceof NumberText) return { N: plain.text };
  if (typeof plain === 'boolean') return { BOOL: plain };
  if (Array.isArray(plain)) return { L: plain.map(attributeOf) };
  if (isTyped(plain, KEPT)) return plain;
  return { M: itemOf(plain as Record<string, unknown>) };
}

/** The item that an object of plain JSON stands for. */
export function itemOf(plain: Readonly<Record<string, unknown>>): Item {
  return Object.fromEntries(Object.entries(plain).map(([name, value]) => [name, attributeOf(value)]));
}

/** The plain form of an attribute value. */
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
      // A map that looks like a typed value is written in full, or it would come back as that value.
      return isTyped(map, KEPT) ? value : map;
    }
    default:
      return value;
  }
}

export function plainItem(item: Item): Record<string, unknown> {
  return Object.fromEntries(Object.entries(item).map(([name, value]) => [name, plainOf(value)]));
}

/**
 * The plain form of an item for a file. A key of the form `{"N": ...}` or `{"B": ...}` does not show that the item is plain JSON, so beside such
 * a value, maps that resemble a typed value are written in full.
 */
export function exportedItem(item: Item): Record<string, unknown> {
  const plain = plainItem(item);
  if (!Object.values(plain).some((value) => isTyped(value, KEY_TYPES))) return plain;
  return Object.fromEntries(
    Object.entries(plain).map(([name, value]) => [name, typeNameOf(value) === undefined ? value : item[name]]),
  );
}
