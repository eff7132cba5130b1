// Counts what an import has written, and describes it.
import type { ItemRecord } from '../../base/formats/read-items.js';
import type { WriteObserver } from './batch-writer.js';
import { count } from './usage.js';

export interface ImportEntry extends ItemRecord {
  /** The number of earlier items in the file. */
  readonly position: number;
  /** Whether an earlier item of the file has the same key. */
  readonly isDuplicate: boolean;
}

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
  private duplicates = 0;
  private readonly writtenRanges = new Ranges();
  private readonly unconfirmedRanges = new Ranges();

  /** The items before this position are all written. */
  get completed(): number {
    return this.writtenRanges.prefixLength;
  }

  written(entries: readonly ImportEntry[]): void {
    for (const { isDuplicate } of entries) {
      if (isDuplicate) this.duplicates += 1;
      else this.items += 1;
    }
    this.writtenRanges.add(entries);
  }

  unconfirmed(entries: readonly ImportEntry[]): void {
    this.unconfirmedRanges.add(entries);
  }

  /** A clause to append to the count of items. */
  get replacements(): string {
    return this.duplicates === 0 ? '' : `; ${count(this.duplicates, 'row')} replaced an earlier row with the same key`;
  }

  /** Describes the lines imported before a failure. @param sharesLines whether some lines of the file have several items */
  describePartial(sharesLines: boolean): string {
    const written = this.writtenRanges.describe(sharesLines);
    const unconfirmed = this.unconfirmedRanges.describe(sharesLines);
    if (written === undefined && unconfirmed === undefined) return 'No items were imported from this file';
    const imported = `Imported ${count(this.items)}${written === undefined ? '' : ` (${written})`}${this.replacements}`;
    return unconfirmed === undefined ? imported : `${imported}. The writes of ${unconfirmed} may or may not have succeeded`;
  }
}
