// Identifies a query by its content. It must distinguish all values that `DocumentEncoder` does, or different queries share a result.
import { binaryBytes, isBlob } from '../../base/codec/binary.js';
import { wrappedNumber } from '../../base/codec/number-value.js';

/** A canonical string that is identical for equal queries. */
export function keyOf(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value !== 'object' || value === null) return String(value);
  if (Array.isArray(value)) return `[${value.map(keyOf).join()}]`;
  // Unlike `instanceof`, the name also matches the classes of another realm.
  const name: string = Object.getPrototypeOf(value)?.constructor?.name ?? 'Object';
  if (name === 'Object') return objectKey(value);
  if (name === 'Set' || value instanceof Set) return `Set(${[...(value as Set<unknown>)].map(keyOf).sort().join()})`;
  if (name === 'Map' || value instanceof Map) return objectKey(Object.fromEntries(value as Map<string, unknown>));
  if (name === 'Boolean' || name === 'Number' || name === 'String') return `${name}(${keyOf(String(value))})`;
  // A render cannot read its bytes. Compared by identity, a Blob that is built inline would never load.
  if (isBlob(value)) return `Blob(${value.size})`;
  const bytes = binaryBytes(value);
  if (bytes !== undefined) return `<${bytes.join()}>`;
  const number = wrappedNumber(value);
  return number === undefined ? name + objectKey(value) : `NumberValue(${keyOf(number)})`;
}

function objectKey(object: object): string {
  const fields: string[] = [];
  // The encoder includes inherited properties too.
  for (const name in object) {
    const value = (object as Record<string, unknown>)[name];
    if (value !== undefined && typeof value !== 'function') fields.push(`${keyOf(name)}:${keyOf(value)}`);
  }
  return `{${fields.sort().join()}}`;
}
