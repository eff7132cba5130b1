// Counts what an import has written, and describes it.
import type { FilePlace } from '../../base/formats/key-index.js';
import type { ItemRecord } from '../../base/formats/reader.js';
import type { WriteObserver } from './table-writer.js';
import { count } from './usage.js';

export interface ImportEntry extends ItemRecord, FilePlace {
  /** The last item before it with the same key. */
  readonly earlier: FilePlace | undefined;
}

/** Such as `line 2`. @param sharesLines whether some lines of the file have several items */
export const describePlace = ({ line, position }: FilePlace, sharesLines: boolean): string =>
  `line ${line}${sharesLines ? `, position ${position + 1}` : ''}`;

/** Disjoint ranges of a file's items, in order. */
class Ranges {
  private readonly all: { first: ImportEntry; last: ImportEntry }[] = [];

  /** The length of the range that starts with the file's first item. */
  get prefixLength(): number {
    return this.all[0]?.first.position === 0 ? this.all[0].last.position + 1 : 0;
  }

  add(entries: readonly ImportEntry[]): void {
    const { all } = this;
    all.push({ first: entries[0]!, last: entries.at(-1)! });
    all.sort((one, other) => one.first.position - other.first.position);
    for (let index = all.length - 1; index > 0; index -= 1) {
      const before = all[index - 1]!;
      if (before.last.position + 1 === all[index]!.first.position) before.last = all.splice(index, 1)[0]!.last;
    }
  }

  /** Such as `lines 2 to 31, 52 to 301`. Positions replace the lines if these do not identify the items. */
  describe(sharesLines: boolean): string | undefined {
    if (this.all.length === 0) return undefined;
    const spans = this.all.map(({ first, last }) => [
      ...new Set(sharesLines ? [first.position + 1, last.position + 1] : [first.line, last.line]),
    ]);
    const noun = `${sharesLines ? 'position' : 'line'}${spans.flat().length > 1 ? 's' : ''}`;
    return `${noun} ${spans.map((span) => span.join(' to ')).join(', ')}`;
  }
}

export class ImportTally implements WriteObserver<ImportEntry> {
  /** The number of distinct keys written. */
  items = 0;
  /** The items that the table already had, and the rows that equal or replace an earlier one. */
  private existing = 0;
  private repeated = 0;
  private replacing = 0;
  private firstDuplicate: ImportEntry | undefined;
  private readonly writtenRanges = new Ranges();
  private readonly unconfirmedRanges = new Ranges();

  /** The items before this position are all in the table. */
  get completed(): number {
    return this.writtenRanges.prefixLength;
  }

  stored(entries: readonly ImportEntry[], written: readonly ImportEntry[]): void {
    for (const entry of entries) {
      const isWritten = written === entries || written.includes(entry);
      if (entry.earlier === undefined) this[isWritten ? 'items' : 'existing'] += 1;
      else {
        this[isWritten ? 'replacing' : 'repeated'] += 1;
        this.firstDuplicate ??= entry;
      }
    }
    this.writtenRanges.add(entries);
  }

  unconfirmed(entries: readonly ImportEntry[]): void {
    this.unconfirmedRanges.add(entries);
  }

  /** The clauses to append to the count of items. */
  describeOthers(sharesLines: boolean): string {
    const { existing, repeated, replacing, firstDuplicate: first } = this;
    const example = first && ` (${describePlace(first, sharesLines)} after ${describePlace(first.earlier!, sharesLines)})`;
    return [
      existing > 0 && `; skipped ${count(existing)} that the table already had`,
      repeated > 0 && `; skipped ${count(repeated, 'repeated row')}`,
      replacing > 0 && `; ${count(replacing, 'row')} replaced an earlier row with the same key`,
      example,
    ]
      .filter(Boolean)
      .join('');
  }

  /** Describes the lines imported before a failure. @param sharesLines whether some lines of the file have several items */
  describePartial(sharesLines: boolean): string {
    const written = this.writtenRanges.describe(sharesLines);
    const unconfirmed = this.unconfirmedRanges.describe(sharesLines);
    if (written === undefined && unconfirmed === undefined) return 'No items were imported from this file';
    const lines = written === undefined ? '' : `. The table has ${written}`;
    const imported = `Imported ${count(this.items)}${this.describeOthers(sharesLines)}${lines}`;
    return unconfirmed === undefined ? imported : `${imported}. The writes of ${unconfirmed} may or may not have succeeded`;
  }
}
