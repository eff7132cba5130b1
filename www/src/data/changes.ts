// What differs between two items, attribute by attribute, and item after item made of such differences.
import { isSame } from '../../../pkg-config/src/base/formats/item-equality.js';
import type { AttributeValue, Item } from '../backend/backend.js';
import { valueIn } from './table.js';

export { isSame, isSameItem } from '../../../pkg-config/src/base/formats/item-equality.js';
export { comparableNumber } from '../../../pkg-config/src/base/formats/numbers.js';

/** One attribute that is to change, or one in a map: `['awards', 'oscars']`. A value is undefined where there is none. */
export interface Difference {
  readonly path: readonly string[];
  readonly was: AttributeValue | undefined;
  readonly wanted: AttributeValue | undefined;
}

/** What makes `after` of `before`. Maps are compared within, lists and sets as a whole: what stands in a list has no place of its own. */
export function differences(before: Item, after: Item, within: readonly string[] = []): readonly Difference[] {
  if (before === after) return [];
  const names = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...names].flatMap((name) => {
    const [was, wanted] = [valueIn(before, name), valueIn(after, name)];
    const path = [...within, name];
    const [inner, outer] = [mapIn(was), mapIn(wanted)];
    if (inner !== undefined && outer !== undefined && path.length < PATH_MAX) return differences(inner, outer, path);
    return isSame(was, wanted) ? [] : [{ path, was, wanted }];
  });
}

/** As deep as maps can be in each other. */
const PATH_MAX = 32;

function mapIn(value: AttributeValue | undefined): Item | undefined {
  return value?.['M'] as Item | undefined;
}

/** The value that an item has at a path. */
export function valueAt(item: Item | undefined, path: readonly string[]): AttributeValue | undefined {
  const [name = '', ...rest] = path;
  const value = item === undefined ? undefined : valueIn(item, name);
  return rest.length === 0 ? value : valueAt(mapIn(value), rest);
}

/** An item with these differences made. A map that is no longer there is made anew for what stands in it. */
export function withDifferences(item: Item, wanted: readonly Difference[]): Item {
  return wanted.reduce((changed, { path, wanted: value }) => withValue(changed, path, value), item);
}

function withValue(item: Item, [name = '', ...rest]: readonly string[], value: AttributeValue | undefined): Item {
  if (rest.length === 0) return withAttribute(item, name, value);
  const map = mapIn(valueIn(item, name));
  if (map === undefined && value === undefined) return item;
  return withAttribute(item, name, { M: withValue(map ?? {}, rest, value) });
}

/** An item with another value for an attribute, in the place that it had; without it if the value is undefined. */
export function withAttribute(item: Item, name: string, value: AttributeValue | undefined): Item {
  const entries = Object.entries(item);
  const next = value === undefined ? [] : [[name, value] as const];
  const place = entries.findIndex(([other]) => other === name);
  return Object.fromEntries(
    place === -1 ? [...entries, ...next] : entries.toSpliced(place, 1, ...(next as [string, AttributeValue][])),
  );
}

/** Those of the wanted differences that would overwrite what somebody else has written since: `now` has it. */
export function clashesIn(now: Item, wanted: readonly Difference[]): readonly Difference[] {
  return wanted.filter((difference) => {
    const { path } = difference;
    const current = valueAt(now, path);
    if (path.length > 1 && mapIn(valueAt(now, path.slice(0, -1))) === undefined) return true;
    return !isSame(current, difference.was) && !isSame(current, difference.wanted);
  });
}

/** What takes differences back. */
export function reversed(made: readonly Difference[]): readonly Difference[] {
  return made.map(({ path, was, wanted }) => ({ path, was: wanted, wanted: was }));
}

/** The significant digits of a number, which are a whole number times ten to the `exponent`; undefined for what is no number. */
export function digitsOf(number: string) {
  const [all, sign, whole = '', fraction = '', exponent = '0'] =
    /^([+-]?)(?=\.?\d)(\d*)\.?(\d*)(?:e([+-]?\d+))?$/i.exec(number) ?? [];
  if (all === undefined) return undefined;
  const written = (whole + fraction).replace(/^0+/, '');
  const digits = written.replace(/0+$/, '');
  if (digits === '') return { isNegative: false, digits, exponent: 0 };
  return { isNegative: sign === '-', digits, exponent: Number(exponent) - fraction.length + written.length - digits.length };
}
