// An item of plain JSON that a document client can write as it is, which saves converting it to DynamoDB JSON.
import { attributeOf, type Item, isTyped, itemOf, PLAIN_DESCRIPTORS } from './item.js';

export type PlainItem = Readonly<Record<string, unknown>>;

export class PlainRecord {
  private converted: Item | undefined;

  private constructor(
    readonly line: number,
    readonly plain: PlainItem,
    readonly key: Item,
  ) {}

  /** Undefined unless the key is bare, and a document client would store what `itemOf` returns. */
  static of(line: number, plain: PlainItem, keys: readonly string[]): PlainRecord | undefined {
    const key: Record<string, Item[string]> = {};
    for (const name of keys) {
      const value = plain[name];
      if ((typeof value !== 'string' && typeof value !== 'number') || name === '__proto__') return undefined;
      key[name] = attributeOf(value);
    }
    return hasOnlyNativeValues(plain) ? new PlainRecord(line, plain, key) : undefined;
  }

  get item(): Item {
    this.converted ??= itemOf(this.plain);
    return this.converted;
  }
}

function hasOnlyNativeValues(map: PlainItem): boolean {
  for (const name in map) if (!isNative(map[name])) return false;
  return true;
}

/** False for a number that a document client rejects, and for a map such as `{"SS": ["a"]}`, which stands for another type. */
function isNative(value: unknown): boolean {
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value !== 'object' || value === null) return true;
  if (Array.isArray(value)) return value.every(isNative);
  return !isTyped(value, PLAIN_DESCRIPTORS) && hasOnlyNativeValues(value as PlainItem);
}
