// The interface that the readers of all item formats share.
import type { FileError } from './file-error.js';
import type { AttributeType, Item } from './item.js';
import type { PlainItem } from './plain-record.js';

export interface ItemRecord {
  readonly item: Item;
  /** The line in which the item starts. */
  readonly line: number;
  /** Only a `PlainRecord` has these. Its `item` is converted on demand. */
  readonly plain?: PlainItem;
  readonly key?: Item;
}

/** An item, or the error of an invalid record, with the line in which it starts. */
export type Entry = ItemRecord | { readonly line: number; readonly error: FileError };

/** A streaming reader. It returns the error of an invalid record and continues. It throws a FileError if it cannot find the next record. */
export interface ItemReader {
  /** Yields the records that are complete. Consume them before the next call. */
  push(chunk: string): Iterable<Entry>;
  /** Yields the remaining records. */
  end(): Iterable<Entry>;
}

/** The table that the items are for. */
export interface TableKeys {
  /** Selects the items in a file that has several tables. */
  readonly name?: string | undefined;
  /** The names of the key attributes. */
  readonly keys: readonly string[];
  /** The table's attribute definitions. */
  readonly types: ReadonlyMap<string, 'S' | 'N' | 'B'>;
  /**
   * The result of `storedAttributes`. An inferred CSV column takes its attribute's type. A header may spell the name differently:
   * `IMDB Rating` matches `imdbRating`.
   */
  readonly known?: ReadonlyMap<string, AttributeType | undefined>;
}
