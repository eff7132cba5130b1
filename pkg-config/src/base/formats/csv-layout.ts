// Detects the delimiter, the quote character and the header row of a CSV file.
import { parseStringCell } from './csv-cells.js';
import { type CsvDialect, CsvParser, isComment, type Row } from './csv-parser.js';
import { FileError } from './file-error.js';
import { ATTRIBUTE_TYPES, type AttributeType } from './item.js';
import { formatLimit, HEAD_CHARACTERS } from './limits.js';
import type { TableKeys } from './reader.js';
import { excerpt } from './visible.js';

export interface CsvLayout extends CsvDialect {
  /** The attribute name of each column; undefined for a column without a name. */
  readonly columns: readonly (string | undefined)[];
  /** The type of each column, if the header has types. */
  readonly types?: readonly (AttributeType | undefined)[];
  /** The cells of the header row. */
  readonly header: readonly string[];
  /** The line of the header row; 0 if there is none. */
  readonly headerLine: number;
  /** Whether the header has spaces around its cells, as in a file with aligned columns. */
  readonly isPadded?: boolean;
}

/** In order of preference. */
const DIALECTS = ['"', "'"].flatMap((quote) => [',', ';', '\t', '|'].map((delimiter) => ({ delimiter, quote })));

/** The rows that are searched for the header, not counting empty lines and comments: at first few, and then many. */
const SAMPLE_ROWS = 50;
const SEARCH_ROWS = 10_000;

/** A header cell of AWS's older console, such as `id (S)`. */
const TYPE_SUFFIX = new RegExp(` \\((${ATTRIBUTE_TYPES.join('|')})\\)\\s*$`);

interface Sample {
  readonly dialect: CsvDialect;
  readonly rows: readonly Row[];
  /** The error that ended the sample. */
  readonly error?: FileError;
}

/**
 * Detects the layout from the start of a file. Every item needs the table's key, so the header is the first row that names all key attributes.
 *
 * @param isComplete whether `head` is the whole file
 * @param names the column names of a file without a header
 * @throws FileError if there is no header
 */
export function detectLayout(head: string, isComplete: boolean, table: TableKeys, names?: readonly string[]): CsvLayout {
  const layout = findLayout(head, isComplete, table, names);
  if (layout === undefined) throw missingHeader(sampleDialects(head, isComplete, SAMPLE_ROWS), table.keys, names);
  // A typed header has a column for each type of an attribute.
  const seen = new Set<string>();
  for (const [index, name] of layout.columns.entries()) {
    if (name === undefined) continue;
    const column = `${layout.types?.[index]} ${name}`;
    if (seen.has(column)) throw new FileError(layout.headerLine || undefined, `duplicate column ${excerpt(name)}`);
    seen.add(column);
  }
  return layout;
}

/** Whether the text has a header, or a row with one cell for each of the names. */
export function isCsv(text: string, table: TableKeys, names?: readonly string[]): boolean {
  return findLayout(text, true, table, names) !== undefined;
}

function findLayout(head: string, isComplete: boolean, table: TableKeys, names?: readonly string[]): CsvLayout | undefined {
  const samples = sampleDialects(head, isComplete, SAMPLE_ROWS);
  if (names !== undefined) return headerlessLayout(samples, names);
  return findHeader(samples, table) ?? findHeader(sampleDialects(head, isComplete, SEARCH_ROWS), table);
}

const sampleDialects = (head: string, isComplete: boolean, limit: number): Sample[] =>
  DIALECTS.map((dialect) => sampleRows(head, isComplete, dialect, limit));

function sampleRows(head: string, isComplete: boolean, dialect: CsvDialect, limit: number): Sample {
  const rows: Row[] = [];
  const widths = new Map<number, number>();
  try {
    for (const row of new CsvParser(dialect).parse(head, isComplete)) {
      const { cells } = row;
      // The only column may have a name that starts with #.
      if (isComment(cells) && rows.length > 0) continue;
      // After many rows of its width, a row is data, even if a cell equals the name of the key.
      const alike = (widths.get(cells.length) ?? 0) + (cells[0]!.startsWith('# ') ? 0 : 1);
      widths.set(cells.length, alike);
      if (alike <= SAMPLE_ROWS) rows.push(row);
      limit -= 1;
      if (limit === 0) break;
    }
  } catch (error) {
    // Either this is the wrong dialect, or the error recurs when the file is read.
    if (!(error instanceof FileError)) throw error;
    return { dialect, rows, error };
  }
  return { dialect, rows };
}

function findHeader(samples: readonly Sample[], { keys, types: definitions, known }: TableKeys): CsvLayout | undefined {
  const attributes = new Set([...(known?.keys() ?? []), ...definitions.keys(), ...keys]);
  const spellings = new Map([...attributes].map((name) => [normalizeName(name), name]));
  /** Maps names to the table's spelling, unless another column has that spelling or maps to it. */
  const columnsOf = (names: readonly string[]): (string | undefined)[] | undefined => {
    const taken = new Set(names);
    const renamed = new Map<string, string>();
    for (const name of names) {
      // Some programs write the header as a comment: `#id,name`.
      const bare = name === names[0] && names.length > 1 ? name.replace(/^#(?=\S)/, '') : name;
      const attribute = attributes.has(name) ? undefined : spellings.get(normalizeName(bare));
      if (attribute === undefined || taken.has(attribute)) continue;
      renamed.set(name, attribute);
      taken.add(attribute);
    }
    return keys.every((key) => taken.has(key)) ? names.map((name) => renamed.get(name) ?? (name || undefined)) : undefined;
  };
  const candidates = samples
    .flatMap(({ dialect, rows }) => rows.map((row) => ({ dialect, ...row })))
    .sort(
      (one, other) =>
        // A comment may mention the key.
        Number(one.cells[0]!.startsWith('# ')) - Number(other.cells[0]!.startsWith('# ')) ||
        one.line - other.line ||
        Number(one.cells.length === 1) - Number(other.cells.length === 1),
    );
  for (const { dialect, line, cells, padded } of candidates) {
    const position = { ...dialect, header: cells, headerLine: line, isPadded: padded !== undefined };
    const columns = columnsOf(cells.map(parseStringCell));
    // Suffixes are types only if the key has one. Elsewhere, `Volume (L)` is a name with a unit.
    if (columns !== undefined) return { ...position, columns };
    const types = cells.map((cell) => TYPE_SUFFIX.exec(cell)?.[1] as AttributeType | undefined);
    const typed = types.some(Boolean) ? columnsOf(cells.map((cell) => cell.replace(TYPE_SUFFIX, ''))) : undefined;
    if (typed !== undefined) return { ...position, columns: typed, types };
  }
  return undefined;
}

/** Ignores case and word separators: `IMDB Rating` matches `imdbRating`. */
export function normalizeName(name: string): string {
  return name
    .normalize('NFC')
    .toLowerCase()
    .replace(/[\s_-]+/g, '');
}

/** Chooses the dialect in which the most rows have one cell per name. */
function headerlessLayout(samples: readonly Sample[], names: readonly string[]): CsvLayout | undefined {
  const score = ({ rows }: Sample): number => rows.filter(({ cells }) => cells.length === names.length).length;
  const best = samples.reduce((one, other) => (score(other) > score(one) ? other : one));
  const columns = names.map((name) => name || undefined);
  return score(best) === 0 ? undefined : { ...best.dialect, columns, header: names, headerLine: 0 };
}

function missingHeader(samples: readonly Sample[], keys: readonly string[], names: readonly string[] | undefined): FileError {
  const { rows, error } = samples[0]!;
  if (error !== undefined && rows.every(({ cells }) => cells[0]!.startsWith('#'))) return error;
  if (rows[0] === undefined)
    return new FileError(1, `the first row exceeds the limit of ${formatLimit(HEAD_CHARACTERS)} characters`);
  if (names !== undefined) {
    const { line, cells } = rows[0];
    return new FileError(line, `the row has ${cells.length} cells, but ${names.length} columns were specified`, 'columns');
  }
  const { line, cells } = samples
    .flatMap((sample) => sample.rows)
    .reduce((one, other) => (other.cells.length > one.cells.length ? other : one));
  const advice = `If the file has no header, specify the names of its ${cells.length} columns`;
  return new FileError(line, `no header row contains the table's key (${keys.join(', ')})`, 'columns', advice);
}
