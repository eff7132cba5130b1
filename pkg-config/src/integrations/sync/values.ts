// Converts between plain values and those of messages, like a document client with default options. It needs no engine.
import { base64, decodeBase64 } from '../../base/bytes.js';
import { binaryBytes } from '../../base/codec/binary.js';
import { NumberValue, wrappedNumber } from '../../base/codec/number-value.js';
import { significand } from '../../base/formats/numbers.js';
import type { Attributes } from '../../base/types/document.js';
import { actionParts } from './keys.js';
import type { Action, WireItem, WireValue } from './protocol.js';

/** Unlike an assignment, `fromEntries` keeps an attribute named `__proto__`. */
export const mapValues = <From, To>(map: Readonly<Record<string, From>>, convert: (value: From) => To): Record<string, To> =>
  Object.fromEntries(Object.entries(map).map(([name, value]) => [name, convert(value)]));

function wireValue(value: unknown): WireValue {
  if (value === null) return { NULL: true };
  if (typeof value === 'string') return { S: value };
  if (typeof value === 'boolean') return { BOOL: value };
  if (typeof value === 'bigint' || (typeof value === 'number' && Math.abs(value) < 2 ** 53)) return { N: String(value) };
  if (Array.isArray(value)) return { L: value.map(wireValue) };
  if (typeof value === 'object') {
    // By name, because the value may come from another realm.
    const kind = Object.getPrototypeOf(value)?.constructor?.name ?? 'Object';
    // A stored map can have the fields of a wrapped number, but not its methods.
    if (kind === 'Object' && !Object.values(value).some((field) => typeof field === 'function')) return { M: toWire(value) };
    const [bytes, N] = [binaryBytes(value), wrappedNumber(value)];
    if (bytes) return { B: base64(bytes) };
    if (N) return { N };
    if (kind === 'Map') return { M: toWire(Object.fromEntries(value as Map<string, unknown>)) };
    const members = kind === 'Set' ? [...(value as Set<unknown>)].map(wireValue) : [];
    const type = members[0] && ['S', 'N', 'B'].find((name) => members.every((member) => name in member));
    if (type) return { [`${type}S`]: members.map((member) => member[type]) };
  }
  throw new TypeError(`Unsupported attribute value: ${String(value)}`);
}

/** Omits undefined attributes. @throws TypeError for a value that DynamoDB cannot store, such as a Date, NaN or an empty set */
export const toWire = (item: object): WireItem =>
  mapValues(Object.fromEntries(Object.entries(item).filter(([, value]) => value !== undefined)), wireValue);

function exactNumber(text: string): number | bigint | NumberValue {
  const number = Number(text);
  const { digits, exponent } = significand(text);
  if (Math.abs(number) < 2 ** 53 && significand(String(number)).digits === digits) return number;
  return digits.length > exponent + 1
    ? new NumberValue(text)
    : BigInt((number < 0 ? '-' : '') + digits.padEnd(exponent + 1, '0'));
}

function plainValue(value: WireValue, isExact: boolean): unknown {
  const [type, content] = Object.entries(value)[0]!;
  if (type === 'N') return !isExact && Math.abs(Number(content)) < 2 ** 53 ? Number(content) : exactNumber(content as string);
  if (type === 'B') return decodeBase64(content as string);
  if (type === 'M') return mapValues(content as WireItem, (field) => plainValue(field, isExact));
  if (type === 'L') return (content as WireValue[]).map((element) => plainValue(element, isExact));
  if (Array.isArray(content)) return new Set(content.map((member) => plainValue({ [type[0]!]: member }, isExact)));
  return type === 'NULL' ? null : content;
}

export const fromWire = (item: WireItem): Attributes => mapValues(item, (value) => plainValue(value, false));

/** Like {@link fromWire}, but a number that would be rounded becomes a NumberValue. */
export const exactItem = (item: WireItem): Attributes => mapValues(item, (value) => plainValue(value, true));

/** A rounded number would be another key. */
export const plainKey = exactItem;

/** Converts the attribute values of an action. */
export function mapAction(action: Action, convert: (item: WireItem) => Attributes): Record<string, Attributes> {
  const [kind, input] = actionParts(action);
  const converted: Attributes = { ...input };
  for (const field of ['Item', 'Key', 'ExpressionAttributeValues'] as const) {
    if (input[field]) converted[field] = convert(input[field]);
  }
  return { [kind]: converted };
}

export const plainAction = (action: Action) => mapAction(action, fromWire);
