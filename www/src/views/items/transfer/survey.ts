// Looks through a whole file before anything of it is written: what it is, and whether it can be read to its end.
import type { Type } from '../../../data/faults.js';
import {
  Columns,
  CsvItemReader,
  type CsvLayout,
  DataRowParser,
  type DecimalSeparator,
  detectBinaryFormat,
  detectEncoding,
  detectLayout,
  type FileEntry,
  FileError,
  HEAD_BYTES,
  IonItemReader,
  type ItemReader,
  isIon,
  isJson,
  JsonItemReader,
  type TableKeys,
} from '../../../data/item-files.js';
import { visible } from '../../../data/plain-json.js';
import { definedTypes, keyNamesOf, type TableDescription } from '../../../data/table.js';
import { type Entry, entryOf, UnreadableError } from './entry.js';
import { textOf } from './file-text.js';

/** The encodings that are worth a word. */
const ENCODINGS: Readonly<Record<string, string>> = {
  'utf-16le': 'UTF-16',
  'utf-16be': 'UTF-16',
  'windows-1252': 'Windows-1252',
};

/** What the user has chosen for a CSV file. */
export interface Choices {
  readonly decimal?: DecimalSeparator | undefined;
  readonly types?: Readonly<Record<string, Type>>;
}

export interface SurveyColumn {
  readonly name: string;
  readonly type: Type | 'JSON';
  /** Whether the table or an index fixes its type. */
  readonly isKey: boolean;
}

export interface Survey {
  /** What the file is, in words: `CSV, Windows-1252`. */
  readonly kind: string;
  /** How many items it has, with those that cannot be read. */
  readonly count: number;
  /** The columns of a CSV file. */
  readonly columns?: readonly SurveyColumn[];
  /** What the user has to choose before the import, in a sentence. */
  readonly doubt?: { readonly text: string; readonly isDecimal: boolean } | undefined;
  /** What may be a mistake in it, in sentences. */
  readonly notes: readonly string[];
  /** The cells that are not imported as they are written. */
  readonly changes: readonly string[];
  readonly encoding: string;
  readonly table: TableDescription;
  readonly reader: () => ItemReader;
}

/** Told of the bytes that were read. Answers false to end it. */
export type Progress = (read: number) => boolean;

export class StoppedError extends Error {}

export async function surveyOf(
  file: Blob,
  table: TableDescription,
  known: NonNullable<TableKeys['known']>,
  choices: Choices = {},
  progress: Progress = () => true,
): Promise<Survey> {
  if (file.size === 0) throw new UnreadableError('The file is empty.');
  const head = new Uint8Array(await file.slice(0, HEAD_BYTES).arrayBuffer());
  const foreign = detectBinaryFormat(head);
  if (foreign !== undefined) throw new UnreadableError(`This is ${foreign.description}. ${foreign.advice}.`);
  const encoding = detectEncoding(head);
  const target = { name: table.TableName, keys: keyNamesOf(table), types: definedTypes(table), known };
  try {
    try {
      return await surveyIn(encoding, file, table, target, choices, progress);
    } catch (error) {
      if (!(error instanceof FileError) || error.remedy !== 'encoding' || encoding !== 'utf-8') throw error;
      // What is no UTF-8 was written by an old program of Windows.
      return await surveyIn('windows-1252', file, table, target, choices, progress);
    }
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    if (error.remedy === 'utf16')
      throw new UnreadableError('The file looks like UTF-16 without a byte-order mark. Save it as UTF-8.');
    throw new UnreadableError(error.message.replace(/^line/, 'Line'));
  }
}

async function surveyIn(
  encoding: string,
  file: Blob,
  table: TableDescription,
  target: TableKeys,
  choices: Choices,
  progress: Progress,
): Promise<Survey> {
  const parts = textOf(file, encoding);
  const first = await parts.next();
  const head = first.done ? '' : first.value.text;
  if (head.trim() === '') throw new UnreadableError('The file contains only blank lines.');
  const survey = isIon(head)
    ? countingSurvey('Ion', () => new IonItemReader())
    : isJson(head, target)
      ? countingSurvey('JSON', () => new JsonItemReader(target))
      : csvSurvey(target, csvLayout(head, first.value?.read === file.size, target), choices);
  survey.see(head);
  for await (const { text, read } of parts) {
    survey.see(text);
    if (!progress(read)) throw new StoppedError();
  }
  const { kind, ...found } = survey.end();
  return { ...found, kind: [kind, ENCODINGS[encoding]].filter(Boolean).join(', '), encoding, table };
}

interface Looking {
  readonly see: (text: string) => void;
  readonly end: () => Omit<Survey, 'encoding' | 'table'>;
}

function countingSurvey(kind: string, createReader: () => ItemReader): Looking {
  const reader = createReader();
  let count = 0;
  return {
    see: (text) => {
      count += [...reader.push(text)].length;
    },
    end: () => {
      count += [...reader.end()].length;
      return { kind, count, notes: [], changes: [], reader: createReader };
    },
  };
}

function csvLayout(head: string, isComplete: boolean, table: TableKeys): CsvLayout {
  try {
    return detectLayout(head, isComplete, table);
  } catch (error) {
    if (!(error instanceof FileError) || error.remedy !== 'columns') throw error;
    throw new UnreadableError(
      `This is not JSON, and ${error.reason}. It begins “${head.trim().split('\n')[0]?.slice(0, 60)}”.`,
    );
  }
}

function csvSurvey(table: TableKeys, layout: CsvLayout, choices: Choices): Looking {
  const columns = new Columns(layout, table, choices);
  const rows = new DataRowParser(layout, (row) => columns.skip(row));
  let count = 0;
  const take = (text: string, isLast = false) => {
    for (const row of rows.parse(text, isLast)) {
      count += 1;
      columns.sample(row);
    }
  };
  return {
    see: take,
    end: () => {
      take('', true);
      const error = columns.resolve();
      const sentence = ({ line, reason }: { line: number | undefined; reason: string }) => visible(`Line ${line}: ${reason}.`);
      // A header with types has a column for each type of an attribute.
      const named = new Map(columns.all.flatMap((column) => (column === undefined ? [] : [[column.name, column] as const])));
      return {
        kind: 'CSV',
        count,
        columns: [...named.values()],
        doubt: error && { text: sentence(error), isDecimal: error.remedy === 'decimal' },
        notes: columns.warnings.map(sentence),
        changes: columns.changes.map(sentence),
        reader: () => new CsvItemReader(columns),
      };
    },
  };
}

/** The items of a file that was looked through, a piece at a time. */
export async function* entriesOf(
  file: Blob,
  { encoding, table, reader }: Survey,
): AsyncGenerator<{ readonly entries: readonly Entry[]; readonly read: number }> {
  const reading = reader();
  const checked = (entry: FileEntry): Entry =>
    'item' in entry
      ? entryOf(table, entry.line, entry.item)
      : { line: entry.error.line ?? entry.line, fault: entry.error.reason };
  for await (const { text, read } of textOf(file, encoding)) yield { entries: Array.from(reading.push(text), checked), read };
  yield { entries: Array.from(reading.end(), checked), read: file.size };
}
