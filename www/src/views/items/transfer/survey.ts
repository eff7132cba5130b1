// Looks through a whole file before anything of it is written: what it is, and whether it can be read to its end.
import {
  Columns,
  type CsvLayout,
  CsvRows,
  type DecimalSign,
  encodingOf,
  FileError,
  foreignFile,
  HEAD_BYTES,
  isItem,
  type JsonEntry,
  JsonItems,
  layoutOf,
  type Row,
} from '../../../data/item-files.js';
import { visible } from '../../../data/plain-json.js';
import { definedTypes, keyNamesOf, type TableDescription } from '../../../data/table.js';
import { CsvReader } from './csv-reader.js';
import { type Entry, entryOf, type Reader, UnreadableError } from './entry.js';
import { textOf } from './file-text.js';

/** The encodings that are worth a word. */
const ENCODINGS: Readonly<Record<string, string>> = {
  'utf-16le': 'UTF-16',
  'utf-16be': 'UTF-16',
  'windows-1252': 'Windows-1252',
};

export interface Survey {
  /** What the file is, in words: `CSV, Windows-1252`. */
  readonly kind: string;
  /** How many items it has, with those that cannot be read. */
  readonly count: number;
  /** A number that could be meant in two ways, in a sentence, where nothing in the file tells which one it is. */
  readonly doubt: string | undefined;
  /** What may be a mistake in it, in sentences. */
  readonly notes: readonly string[];
  readonly encoding: string;
  /** `decimal` is the sign before decimals, if somebody has said it. */
  readonly reader: (decimal: DecimalSign | undefined) => Reader;
}

/** Told of the bytes that were read. Answers false to end it. */
export type Progress = (read: number) => boolean;

export class StoppedError extends Error {}

export async function surveyOf(
  file: Blob,
  table: TableDescription,
  known: Iterable<string>,
  progress: Progress = () => true,
): Promise<Survey> {
  if (file.size === 0) throw new UnreadableError('The file is empty.');
  const head = new Uint8Array(await file.slice(0, HEAD_BYTES).arrayBuffer());
  const foreign = foreignFile(head);
  if (foreign !== undefined) throw new UnreadableError(`This is ${foreign.is}. ${foreign.advice}.`);
  const encoding = encodingOf(head);
  const names = [...known];
  try {
    try {
      return await surveyIn(encoding, file, table, names, progress);
    } catch (error) {
      if (!(error instanceof FileError) || error.remedy !== 'encoding' || encoding !== 'utf-8') throw error;
      // What is no UTF-8 was written by an old program of Windows.
      return await surveyIn('windows-1252', file, table, names, progress);
    }
  } catch (error) {
    throw error instanceof FileError ? new UnreadableError(`Line ${error.line}: ${error.reason}`) : error;
  }
}

async function surveyIn(
  encoding: string,
  file: Blob,
  table: TableDescription,
  known: readonly string[],
  progress: Progress,
): Promise<Survey> {
  const parts = textOf(file, encoding);
  const first = await parts.next();
  const head = first.done ? '' : first.value.text;
  if (head.trim() === '') throw new UnreadableError('There is nothing but empty lines in the file.');
  const isJson = /^\s*(?:```\w*\s*)?[[{]/.test(head);
  const survey = isJson ? jsonSurvey(table) : csvSurvey(table, csvLayout(head, table, known));
  survey.see(head);
  for await (const { text, read } of parts) {
    survey.see(text);
    if (!progress(read)) throw new StoppedError();
  }
  const { kind, ...found } = survey.end();
  return { ...found, kind: [kind, ENCODINGS[encoding]].filter(Boolean).join(', '), encoding };
}

interface Looking {
  readonly see: (text: string) => void;
  readonly end: () => Omit<Survey, 'encoding'>;
}

function jsonReader(table: TableDescription): Reader {
  const items = new JsonItems(keyNamesOf(table));
  const checked = (entry: JsonEntry): Entry => ('item' in entry ? entryOf(table, entry.line, entry.item) : entry);
  return { push: (text) => items.push(text).map(checked), end: () => items.end().map(checked) };
}

function jsonSurvey(table: TableDescription): Looking {
  const reader = jsonReader(table);
  let count = 0;
  return {
    see: (text) => {
      count += reader.push(text).length;
    },
    end: () => {
      count += reader.end().length;
      return { kind: 'JSON', count, doubt: undefined, notes: [], reader: () => jsonReader(table) };
    },
  };
}

/** As much of a file as its header is looked for in. */
const SAMPLE = 100_000;

function csvLayout(head: string, table: TableDescription, known: readonly string[]): CsvLayout {
  const keys = keyNamesOf(table);
  try {
    return layoutOf(head.slice(0, SAMPLE), head.length <= SAMPLE, keys, known, {});
  } catch (error) {
    if (!(error instanceof FileError) || error.remedy !== 'columns') throw error;
    throw new UnreadableError(`This is no JSON, and ${error.reason}. It begins “${head.trim().split('\n')[0]?.slice(0, 60)}”.`);
  }
}

function csvSurvey(table: TableDescription, layout: CsvLayout): Looking {
  const columns = new Columns(layout, definedTypes(table));
  const rows = new CsvRows(layout);
  let count = 0;
  const take = (found: readonly Row[]) => {
    for (const row of found) {
      if (!isItem(row, layout)) continue;
      count += 1;
      columns.see(row);
    }
  };
  return {
    see: (text) => take(rows.push(text)),
    end: () => {
      take(rows.end());
      const reader = (decimal: DecimalSign | undefined) => {
        columns.settle(decimal);
        return new CsvReader(table, layout, columns);
      };
      return { kind: 'CSV', count, doubt: doubtIn(columns), notes: straysIn(columns), reader };
    },
  };
}

function doubtIn(columns: Columns): string | undefined {
  try {
    columns.settle();
    return undefined;
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return `Line ${error.line}: ${error.reason}.`;
  }
}

/** The first text in each column of numbers, in sentences: it may be a mistake. */
function straysIn({ all }: Columns): readonly string[] {
  return all.flatMap((column) => {
    if (column?.stray === undefined) return [];
    const { line, text } = column.stray;
    return [visible(`Line ${line}: ${column.name} is text, ${text.slice(0, 30)}, among numbers.`)];
  });
}

/** The items of a file that was looked through, a piece at a time. */
export async function* entriesOf(
  file: Blob,
  { encoding, reader }: Survey,
  decimal?: DecimalSign,
): AsyncGenerator<{ readonly entries: readonly Entry[]; readonly read: number }> {
  const reading = reader(decimal);
  for await (const { text, read } of textOf(file, encoding)) yield { entries: reading.push(text), read };
  yield { entries: reading.end(), read: file.size };
}
