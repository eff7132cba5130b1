// Finds out how a file of separated values is laid out: its separator, its quotes, and the row that names the attributes.
import { textOfCell } from './csv-cells.js';
import { CsvRows, type CsvStyle, type Row } from './csv-parser.js';
import { FileError } from './file-error.js';

export interface CsvLayout extends CsvStyle {
  /** The name of each column; undefined for one without a name. */
  readonly columns: readonly (string | undefined)[];
  /** The line of the row that names the columns; 0 if no row does. */
  readonly headerLine: number;
}

/** What a user says of the layout. */
export interface CsvHints {
  /** The names of the columns of a file without a header. */
  readonly columns?: readonly string[] | undefined;
}

const SEPARATORS = [',', ';', '\t', '|'];
const QUOTES = ['"', "'"];

/** How many rows may come before the header: titles, dates, empty rows. */
const ROWS_ABOVE_MAX = 50;

/**
 * The layout of a file by its beginning. A file can only have items of a table if it has a column for each key attribute, so the header is the
 * first row that names these. `known` are the names that the table's items have.
 *
 * @throws FileError if there is none
 */
export function layoutOf(
  head: string,
  isWhole: boolean,
  keys: readonly string[],
  known: Iterable<string>,
  hints: CsvHints,
): CsvLayout {
  const own = new Map([...known, ...keys].map((name) => [loose(name), name]));
  const styles = QUOTES.flatMap((quote) => SEPARATORS.map((separator) => ({ separator, quote })));
  const samples = styles.map((style) => ({ style, rows: rowsOf(head, isWhole, style) }));
  if (hints.columns !== undefined) return headless(samples, hints.columns);
  const found = samples
    .map(({ style, rows }) => ({
      style,
      header: rows.find(({ cells }) => keys.every((key) => namesIn(cells, own).includes(key))),
    }))
    .filter((sample): sample is { style: CsvStyle; header: Row } => sample.header !== undefined)
    .sort((one, other) => one.header.line - other.header.line || other.header.cells.length - one.header.cells.length)[0];
  if (found === undefined) throw withoutHeader(samples, keys);
  const columns = namesIn(found.header.cells, own).map((name) => (name === '' ? undefined : name));
  const twice = columns.find((name, at) => name !== undefined && columns.indexOf(name) !== at);
  if (twice !== undefined) throw new FileError(found.header.line, `two columns are called ${twice}`);
  return { ...found.style, columns, headerLine: found.header.line };
}

interface Sample {
  readonly style: CsvStyle;
  readonly rows: readonly Row[];
}

function rowsOf(head: string, isWhole: boolean, style: CsvStyle): Row[] {
  const reader = new CsvRows(style);
  const rows: Row[] = [];
  try {
    reader.push(head, rows);
    if (isWhole) reader.end(rows);
  } catch (error) {
    // The file is written in another style, or has a fault that is met again when it is read.
    if (!(error instanceof FileError)) throw error;
  }
  return rows.slice(0, ROWS_ABOVE_MAX);
}

/** The names that a row has. One that is written otherwise is the table's own, unless that stands there as well. */
function namesIn(cells: readonly string[], known: ReadonlyMap<string, string>): readonly string[] {
  const written = cells.map(textOfCell);
  return written.map((name) => {
    const own = known.get(loose(name)) ?? name;
    return written.includes(own) ? name : own;
  });
}

/** Names are the same however a spreadsheet writes them: `IMDB Rating` is `imdbRating`. */
function loose(name: string): string {
  return name
    .normalize('NFC')
    .toLowerCase()
    .replace(/[\s_-]+/g, '');
}

/** The style in which most rows have as many cells as there are names. */
function headless(samples: readonly Sample[], columns: readonly string[]): CsvLayout {
  const fitting = ({ rows }: Sample): number => rows.filter(({ cells }) => cells.length === columns.length).length;
  const [best] = [...samples].sort((one, other) => fitting(other) - fitting(one));
  if (best === undefined || fitting(best) === 0) {
    const { line = 1, cells = [] } = samples[0]?.rows[0] ?? {};
    throw new FileError(line, `this row has ${cells.length} cells, and ${columns.length} columns were named`, 'columns');
  }
  return { ...best.style, columns, headerLine: 0 };
}

function withoutHeader(samples: readonly Sample[], keys: readonly string[]): FileError {
  const rows = samples.flatMap((sample) => sample.rows).sort((one, other) => other.cells.length - one.cells.length);
  const wanted = keys.join(' and ');
  const { line, cells } = rows[0] ?? { line: 1, cells: [] };
  return new FileError(
    line,
    `no row names the table's key, ${wanted}`,
    'columns',
    `If the file has no header, name its ${cells.length} columns`,
  );
}
