// An attribute value as a tree: what it holds, and the same value with something else in one place.
import { base64 } from '../../../pkg-config/src/base/bytes.js';
import type { AttributeValue, Item } from '../backend/backend.js';
import { withAttribute } from './changes.js';
import type { Type } from './faults.js';
import { cellText } from './plain-json.js';

export function typeOfValue(value: AttributeValue): Type {
  return (Object.keys(value)[0] ?? 'NULL') as Type;
}

/** What a map, a list or a set holds, each by its name or place. A set's members are values of their own here. */
export function branchesOf(value: AttributeValue): readonly (readonly [string, AttributeValue])[] {
  const type = typeOfValue(value);
  if (type === 'M') return Object.entries(value['M'] as Item);
  if (type === 'L') return Object.entries(value['L'] as AttributeValue[]);
  const one = memberType(type);
  return one === undefined ? [] : Object.entries(value[type] as string[]).map(([place, member]) => [place, { [one]: member }]);
}

/** The type of a set's members; undefined for what is no set. */
export function memberType(type: Type): 'S' | 'N' | 'B' | undefined {
  return type === 'SS' || type === 'NS' || type === 'BS' ? (type[0] as 'S' | 'N' | 'B') : undefined;
}

/** What a value holds at a path; the nearest there is. */
export function branchAt(value: AttributeValue, [name, ...rest]: readonly string[]): AttributeValue {
  const inner = branchesOf(value).find(([other]) => other === name)?.[1];
  return inner === undefined ? value : branchAt(inner, rest);
}

/** A value with `next` at a path within it; without what is there if `next` is undefined. What is new in a list stands at its end. */
export function withBranch(
  value: AttributeValue,
  [name, ...rest]: readonly string[],
  next: AttributeValue | undefined,
): AttributeValue {
  if (name === undefined) return next ?? value;
  const old = branchesOf(value).find(([other]) => other === name)?.[1];
  const inner = rest.length === 0 || old === undefined ? next : withBranch(old, rest, next);
  const type = typeOfValue(value);
  if (type === 'M') return { M: withAttribute(value['M'] as Item, name, inner) };
  const members = inner === undefined ? [] : [type === 'L' ? inner : Object.values(inner)[0]];
  return { [type]: (value[type] as unknown[]).toSpliced(Number(name), 1, ...members) };
}

/** A map whose attribute has another name, in the same place. */
export function renamed(map: AttributeValue, name: string, next: string): AttributeValue {
  const entries = Object.entries(map['M'] as Item).map(([other, value]) => [other === name ? next : other, value] as const);
  return { M: Object.fromEntries(entries) };
}

/** What a value becomes in another type. What that cannot hold is gone. */
export function converted(value: AttributeValue, type: Type): AttributeValue {
  const from = typeOfValue(value);
  if (from === type) return value;
  const held = branchesOf(value);
  const isHolder = from === 'M' || from === 'L' || memberType(from) !== undefined;
  const text = isHolder || from === 'NULL' ? '' : String(value[from]);
  switch (type) {
    case 'S':
      return { S: isHolder ? cellText(value) : text };
    case 'N':
      return { N: text.trim() };
    case 'B':
      return { B: base64(new TextEncoder().encode(text)) };
    case 'BOOL':
      return { BOOL: text === 'true' };
    case 'NULL':
      return { NULL: true };
    case 'M':
      return { M: Object.fromEntries(held) };
    case 'L':
      return { L: isHolder || from === 'NULL' ? held.map(([, one]) => one) : [value] };
    default: {
      const one = memberType(type) as 'S' | 'N' | 'B';
      const members = held.length > 0 ? held.map(([, member]) => member) : [value];
      return { [type]: members.map((member) => Object.values(converted(member, one))[0]) };
    }
  }
}
