// `snowglobe import`: loads items from files into a table.
import { stat } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import type { Column, ColumnType } from '../formats/csv-columns.js';
import { FileError, type Remedy } from '../formats/file-error.js';
import { type InputFormat, type ReadOptions, readItems } from '../formats/read-items.js';
import { BatchWriter, InvalidItemError } from './batch-writer.js';
import { readInput } from './input.js';
import { Progress } from './progress.js';
import { type Target, targetHelp, targetOptions, withTable } from './target.js';
import { assignment, count, UsageError } from './usage.js';

const help = `Usage: snowglobe import FILE... --table TABLE [options]

Load items from files into a table, replacing items with the same key. Files can be JSON,
JSON Lines, DynamoDB JSON or CSV, optionally compressed with gzip. '-' reads stdin.

${targetHelp}  --format FORMAT   json, dynamodb or csv (default: detected)
  --encoding NAME   character encoding, such as windows-1252 (default UTF-8 or UTF-16)
  --columns A,B,C   column names for a CSV file without a header
  --types A=T       type of a CSV column: S (string), N (number) or B (binary) (repeatable)
  --decimal SIGN    decimal separator in a CSV file: . or ,
  -h, --help        show this help
`;

const FORMATS = ['json', 'dynamodb', 'csv'];
const TYPES = ['S', 'N', 'B'];

export async function importItems(args: string[]): Promise<void> {
  const { values, positionals: files } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      ...targetOptions,
      format: { type: 'string' },
      encoding: { type: 'string' },
      columns: { type: 'string' },
      types: { type: 'string', multiple: true, default: [] },
      decimal: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return;
  }
  if (files.length === 0) throw new UsageError('An input file is required: snowglobe import FILE --table TABLE');
  const options = readOptions(values);
  await withTable(values, async (found) => {
    const target = { ...found, known: await sampleAttributeNames(found) };
    for (const file of files) await importFile(target, file, options);
  });
}

/** The attribute names of the table's first items. */
async function sampleAttributeNames({ client, table }: Target): Promise<Set<string>> {
  const { Items } = await client.call('Scan', { TableName: table, Limit: 100 });
  return new Set((Items as object[]).flatMap(Object.keys));
}

interface ReadFlags {
  readonly format?: string | undefined;
  readonly encoding?: string | undefined;
  readonly columns?: string | undefined;
  readonly types: readonly string[];
  readonly decimal?: string | undefined;
}

function readOptions({ format, encoding, columns, types, decimal }: ReadFlags): ReadOptions {
  if (format !== undefined && !FORMATS.includes(format))
    throw new UsageError(`--format must be json, dynamodb or csv, not '${format}'`);
  if (decimal !== undefined && decimal !== '.' && decimal !== ',')
    throw new UsageError(`--decimal must be . or , and not '${decimal}'`);
  const named = types.flatMap((text) => text.split(',')).map((text) => assignment('--types', text));
  const invalid = named.find(([, type]) => !TYPES.includes(type));
  if (invalid !== undefined) throw new UsageError(`--types: a column type must be S, N or B, not '${invalid[1]}'`);
  if (encoding !== undefined) {
    try {
      new TextDecoder(encoding);
    } catch {
      throw new UsageError(`--encoding: unknown encoding '${encoding}'`);
    }
  }
  return {
    format: format as InputFormat | undefined,
    encoding,
    columns: columns?.split(',').map((name) => name.trim()),
    types: Object.fromEntries(named) as Record<string, ColumnType>,
    decimal,
  };
}

/** The flags that resolve an ambiguous file. */
const REMEDIES: Record<Remedy, string> = {
  columns: '--columns A,B,C',
  decimal: '--decimal , or --decimal . or --types NAME=S',
  types: '--types NAME=S',
  encoding: '--encoding windows-1252',
};

/** More items than a writer has in flight. */
const PENDING_MAX = 1_000;

async function importFile(target: Target, file: string, options: ReadOptions): Promise<void> {
  const { client, table, keys } = target;
  const writer = new BatchWriter(client, table, keys);
  const progress = new Progress(file);
  const { size } =
    file === '-'
      ? { size: undefined }
      : await stat(file).catch(() => {
          throw new UsageError(`File not found: ${file}`);
        });
  let read = 0;
  const onRead = (bytes: number): void => {
    read += bytes;
  };
  // The line of each item that may still be rejected.
  const lines: { first: number; lines: number[] }[] = [];
  const onColumns = (columns: readonly Column[]): void => {
    const numeric = columns.filter(({ type, isNumeric }) => type === 'N' || (type === undefined && isNumeric));
    if (numeric.length > 0) console.log(`numeric columns: ${numeric.map(({ name }) => name).join(', ')}`);
  };
  const onOutlier: ReadOptions['onOutlier'] = (name, { line, text }) => {
    progress.end();
    console.error(`${file}: line ${line}: ${name} is '${text}', a string in a numeric column`);
  };
  try {
    for await (const items of readItems(readInput(file, onRead), target, { ...options, onColumns, onOutlier })) {
      lines.push({ first: writer.count, lines: items.map(({ line }) => line) });
      while (lines.length > 1 && lines[1]!.first < writer.count - PENDING_MAX) lines.shift();
      await writer.write(items.map(({ item }) => item));
      progress.show(writer.count, size === undefined ? undefined : read / size);
    }
    await writer.flush();
  } catch (error) {
    progress.end();
    await writer.flush().catch(() => undefined);
    if (error instanceof FileError) {
      const remedy = error.remedy === undefined ? '' : ` (${REMEDIES[error.remedy]})`;
      throw new Error(`${file}: ${error.message}${remedy}. ${importedSoFar(writer.count)}`);
    }
    if (!(error instanceof InvalidItemError)) throw error;
    const batch = lines.findLast(({ first }) => first <= error.index);
    throw new Error(
      `${file}: line ${batch?.lines[error.index - batch.first] ?? '?'}: ${error.message}\nOther items of this file may have been imported.`,
    );
  }
  progress.end();
  console.log(`Imported ${count(writer.count)} from ${file === '-' ? 'stdin' : file} into ${table}`);
}

function importedSoFar(items: number): string {
  return items === 0 ? 'No items were imported from this file' : `Imported ${count(items)} before the error`;
}
