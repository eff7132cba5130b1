// Reads CSV as ImportTable does: by RFC 4180, with the header in the first row, and without type inference.
import { CsvParser } from './csv-parser.js';
import { FileError } from './file-error.js';
import type { Item } from './item.js';

/** The delimiters that ImportTable accepts. */
export const DELIMITERS = [',', ';', '\t', '|', ':', ' '] as const;

export class StrictCsvReader {
  private readonly parser: CsvParser;

  /**
   * @param types the types of key attributes; all other attributes are strings
   * @param header the column names, if the file has no header row
   */
  constructor(
    delimiter: string,
    private readonly types: ReadonlyMap<string, string> = new Map(),
    public header?: readonly string[],
  ) {
    this.parser = new CsvParser({ delimiter, quote: '"', isStrict: true });
  }

  /** Yields complete items; with `isLast`, all remaining items. @throws FileError at the first invalid row */
  *read(chunk: string, isLast = false): Generator<Item> {
    for (const { line, cells } of this.parser.parse(chunk, isLast)) {
      if (cells.length === 1 && cells[0] === '') continue;
      const { header } = this;
      if (header === undefined) {
        this.header = cells;
        continue;
      }
      if (cells.length > header.length)
        throw new FileError(line, `the row has ${cells.length} cells, but the header has ${header.length}`);
      const attributes = header.flatMap((name, index) =>
        cells[index] ? [[name, { [this.types.get(name) ?? 'S']: cells[index] }] as const] : [],
      );
      const item = Object.fromEntries(attributes);
      const lost = attributes.find(([name, value]) => item[name] !== value);
      if (lost !== undefined) throw new FileError(line, `${lost[0].slice(0, 60)} has values in two columns`);
      yield item;
    }
  }
}
