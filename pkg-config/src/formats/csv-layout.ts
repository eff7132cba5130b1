// Detects the delimiter, the quote character and the header row of a CSV file.
import { parseStringCell } from './csv-cells.js';
import { type CsvDialect, CsvParser, type Row } from './csv-parser.js';
import { FileError } from './file-error.js';
import type { TableKeys } from './reader.js';

export interface CsvLayout extends CsvDialect {
  /** The attribute name of each column; undefined for a column without a name. */
  readonly columns: readonly (string | undefined)[];
  /** The line of the header row; 0 if there is none. */
  readonly headerLine: number;
}

const DIALECTS = ['"', "'"].flatMap((quote) => [',', ';', '\t', '|'].map((delimiter) => ({ delimiter, quote })));

/** The header must be among this many rows. Titles, dates and empty rows may precede it. */
const SAMPLE_ROWS = 50;

interface Sample {
  readonly dialect: CsvDialect;
  readonly rows: readonly Row[];
}

/**
 * Detects the layout from the start of a file. Every item needs the table's key, so the header is the first row that names all key attributes.
 *
 * @param isComplete whether `head` is the whole file
 * @param names the column names of a file without a header
 * @throws FileError if there is no header
 */
export function detectLayout(head: string, isComplete: boolean, table: TableKeys, names?: readonly string[]): CsvLayout {
  const { keys, known = [] } = table;
  const samples = DIALECTS.map((dialect) => ({ dialect, rows: sampleRows(head, isComplete, dialect) }));
  if (names !== undefined) return headerlessLayout(samples, names);
  const attributes = new Map([...known, ...keys].map((name) => [normalizeName(name), name]));
  const [found] = samples
    .flatMap(({ dialect, rows }) => {
      const header = rows.find(({ cells }) => keys.every((key) => columnNames(cells, attributes).includes(key)));
      return header === undefined ? [] : [{ dialect, header }];
    })
    .sort((one, other) => one.header.line - other.header.line || other.header.cells.length - one.header.cells.length);
  if (found === undefined) throw missingHeader(samples, keys);
  const columns = columnNames(found.header.cells, attributes).map((name) => (name === '' ? undefined : name));
  const duplicate = columns.find((name, index) => name !== undefined && columns.indexOf(name) !== index);
  if (duplicate !== undefined) throw new FileError(found.header.line, `duplicate column ${duplicate}`);
  return { ...found.dialect, columns, headerLine: found.header.line };
}

function sampleRows(head: string, isComplete: boolean, dialect: CsvDialect): Row[] {
  const rows: Row[] = [];
  try {
    for (const row of new CsvParser(dialect).parse(head, isComplete)) if (rows.push(row) === SAMPLE_ROWS) break;
  } catch (error) {
    // Either this is the wrong dialect, or the error recurs when the file is read.
    if (!(error instanceof FileError)) throw error;
  }
  return rows;
}

/** Maps the cells of a header to the table's spelling of each name, unless another column already has that spelling. */
function columnNames(cells: readonly string[], attributes: ReadonlyMap<string, string>): readonly string[] {
  const names = cells.map(parseStringCell);
  return names.map((name) => {
    const attribute = attributes.get(normalizeName(name)) ?? name;
    return names.includes(attribute) ? name : attribute;
  });
}

/** Ignores case and word separators: `IMDB Rating` matches `imdbRating`. */
function normalizeName(name: string): string {
  return name
    .normalize('NFC')
    .toLowerCase()
    .replace(/[\s_-]+/g, '');
}

/** Chooses the dialect in which the most rows have one cell per name. */
function headerlessLayout(samples: readonly Sample[], columns: readonly string[]): CsvLayout {
  const score = ({ rows }: Sample): number => rows.filter(({ cells }) => cells.length === columns.length).length;
  const [best] = [...samples].sort((one, other) => score(other) - score(one));
  if (best === undefined || score(best) === 0) {
    const { line = 1, cells = [] } = samples[0]?.rows[0] ?? {};
    throw new FileError(line, `the row has ${cells.length} cells, but ${columns.length} columns were specified`, 'columns');
  }
  return { ...best.dialect, columns, headerLine: 0 };
}

function missingHeader(samples: readonly Sample[], keys: readonly string[]): FileError {
  const [widest] = samples.flatMap(({ rows }) => rows).sort((one, other) => other.cells.length - one.cells.length);
  const { line = 1, cells = [] } = widest ?? {};
  const advice = `If the file has no header, specify the names of its ${cells.length} columns`;
  return new FileError(line, `no header row contains the table's key (${keys.join(', ')})`, 'columns', advice);
}
