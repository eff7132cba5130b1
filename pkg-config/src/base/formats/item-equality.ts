// Compares items as DynamoDB does: 1.0 is 1, and a set has no order.
import type { AttributeValue, Item } from './item.js';
import { comparableNumber } from './numbers.js';

const attribute = (item: Item, name: string): AttributeValue | undefined =>
  Object.hasOwn(item, name) ? item[name] : undefined;

export function isSame(one: AttributeValue | undefined, other: AttributeValue | undefined): boolean {
  if (one === other) return true;
  const [type, content] = Object.entries(one ?? {})[0] ?? [];
  if (type === undefined || other === undefined || !Object.hasOwn(other, type)) return false;
  const against = other[type];
  switch (type) {
    case 'N':
      return comparableNumber(content as string) === comparableNumber(against as string);
    case 'NS':
      return hasSameMembers((content as string[]).map(comparableNumber), (against as string[]).map(comparableNumber));
    case 'SS':
    case 'BS':
      return hasSameMembers(content as string[], against as string[]);
    case 'L':
      return isSameList(content as AttributeValue[], against as AttributeValue[]);
    case 'M':
      return isSameItem(content as Item, against as Item);
    default:
      return content === against;
  }
}

export function isSameItem(one: Item, other: Item): boolean {
  const names = Object.keys(one);
  return (
    one === other ||
    (names.length === Object.keys(other).length && names.every((name) => isSame(one[name], attribute(other, name))))
  );
}

function isSameList(one: readonly AttributeValue[], other: readonly AttributeValue[]): boolean {
  return one.length === other.length && one.every((value, index) => isSame(value, other[index]));
}

function hasSameMembers(one: readonly string[], other: readonly string[]): boolean {
  const members = new Set(other);
  return one.length === other.length && one.every((member) => members.has(member));
}

/** The attributes that differ, or that only one of the items has. */
export function differingNames(one: Item, other: Item): string[] {
  return Object.keys({ ...one, ...other }).filter((name) => !isSame(attribute(one, name), attribute(other, name)));
}

/** The same string for equal values of a key attribute. */
export function keyText({ S, N, B }: AttributeValue): string {
  return typeof N === 'string' ? comparableNumber(N) : String(S ?? B);
}

/** The same string for items with the same key. */
export function keyId(keys: readonly string[], item: Item): string {
  return JSON.stringify(keys.map((key) => keyText(item[key]!)));
}
