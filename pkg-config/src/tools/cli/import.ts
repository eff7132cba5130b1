// `snowglobe import`: loads items from files into a table.
import { existsSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { describeConflict } from '../../base/formats/conflict.js';
import type { Columns } from '../../base/formats/csv-columns.js';
import { type CsvLayout, normalizeName } from '../../base/formats/csv-layout.js';
import { ChecksumError, FileError, type Remedy } from '../../base/formats/file-error.js';
import { ATTRIBUTE_TYPES, type AttributeType } from '../../base/formats/item.js';
import { KeyIndex } from '../../base/formats/key-index.js';
import type { InputFormat, ReadOptions } from '../../base/formats/read-items.js';
import { excerpt, visible } from '../../base/formats/visible.js';
import { knownAttributes } from '../../kv/recognition.js';
import { BatchWriter } from './batch-writer.js';
import { sampleTable } from './existing-items.js';
import { directoryTopic, encryptionTopic, endpointTopic } from './help-topics.js';
import { describePlace, type ImportEntry, ImportTally } from './import-tally.js';
import { readItemFile } from './input.js';
import { Progress } from './progress.js';
import { ConflictError, InvalidItemError, TableWriter } from './table-writer.js';
import { type Target, targetHelp, targetOptions, withTable } from './target.js';
import { assignment, count, UsageError } from './usage.js';

const help = `Usage: snowglobe import FILE... --table TABLE [options]

Load items from files into a table. Files can be JSON, JSON Lines, DynamoDB JSON, CSV, Ion or
NoSQL Workbench models, optionally compressed with gzip or Zstandard. '-' reads stdin.

The import stops at a key that the table or the file already has with other content. It skips
equal items, so the same command resumes an import that has stopped.

${targetHelp}  --replace         replace items with the same key; of two in a file, the last one stays
  --format FORMAT   json, dynamodb, csv or ion (default: detected)
  --encoding NAME   character encoding, such as windows-1252 (default: by the byte-order mark, or UTF-8)
  --columns A,B,C   column names for a CSV file without a header
  --types A=T       DynamoDB type of a CSV column, such as S, N, BOOL or SS: 'tags=SS' (repeatable)
  --decimal SIGN    decimal separator in a CSV file: '.' or ','
  --null TEXT       CSV cell that stands for NULL, such as null or n/a; such an index key is omitted
  -h, --help        show this help

${directoryTopic}
${endpointTopic}
${encryptionTopic}`;

const FORMATS = ['json', 'dynamodb', 'csv', 'ion'];
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
/** The items from which CSV columns take their spelling and type. */
const SAMPLE_ITEMS = 100;

export async function importItems(args: string[]): Promise<void> {
  const { values, positionals: files } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      ...targetOptions,
      replace: { type: 'boolean', default: false },
      format: { type: 'string' },
      encoding: { type: 'string' },
      columns: { type: 'string' },
      types: { type: 'string', multiple: true, default: [] },
      decimal: { type: 'string' },
      null: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return;
  }
  if (files.length === 0) throw new UsageError('An input file is required: snowglobe import FILE --table TABLE');
  const options = readOptions(values);
  const missing = files.find((file) => file !== '-' && !existsSync(file));
  if (missing !== undefined) throw new UsageError(`File not found: ${missing}`);
  const stopping = new AbortController();
  const stop = (): void => stopping.abort();
  const job = { options, replaces: values.replace, isOnlyFile: files.length === 1, signal: stopping.signal };
  await withTable(values, 'write', async (target) => {
    for (const signal of SIGNALS) process.once(signal, stop);
    try {
      for (const file of files) await importFile(target, file, job);
    } finally {
      for (const signal of SIGNALS) process.off(signal, stop);
    }
  });
}

interface ImportJob {
  readonly options: ReadOptions;
  readonly replaces: boolean;
  readonly isOnlyFile: boolean;
  readonly signal: AbortSignal;
}

interface ReadFlags {
  readonly format?: string | undefined;
  readonly encoding?: string | undefined;
  readonly columns?: string | undefined;
  readonly types: readonly string[];
  readonly decimal?: string | undefined;
  readonly null?: string | undefined;
}

function readOptions({ format, encoding, columns, types, decimal, null: nullText }: ReadFlags): ReadOptions {
  if (format !== undefined && !FORMATS.includes(format))
    throw new UsageError(`--format must be json, dynamodb, csv or ion, not '${format}'`);
  if (decimal !== undefined && decimal !== '.' && decimal !== ',')
    throw new UsageError(`--decimal must be . or , and not '${decimal}'`);
  const named = types.flatMap((text) => text.split(',')).map((text) => assignment('--types', text));
  const invalid = named.find(([, type]) => !ATTRIBUTE_TYPES.includes(type as AttributeType));
  if (invalid !== undefined)
    throw new UsageError(`--types: a column type must be one of ${ATTRIBUTE_TYPES.join(', ')}, not '${invalid[1]}'`);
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
    types: Object.fromEntries(named) as Record<string, AttributeType>,
    decimal,
    nullText,
  };
}

/** The flags that resolve an ambiguous file. */
function flagsFor(remedy: Remedy, column = 'NAME'): string {
  return {
    columns: '--columns A,B,C',
    decimal: `--decimal , or --decimal . or --types ${column}=S`,
    types: `--types ${column}=TYPE sets the type`,
    nullText: '--null null imports it as NULL',
    spaces: `--types ${column}=S keeps them`,
    encoding: '--encoding windows-1252',
    utf16: '--encoding utf-16le',
  }[remedy];
}

async function importFile(target: Target, file: string, { options, replaces, isOnlyFile, signal }: ImportJob): Promise<void> {
  const { client, table } = target;
  const sample = await sampleTable(client, table, SAMPLE_ITEMS);
  const known = knownAttributes(target, sample.items);
  const name = file === '-' ? 'stdin' : file;
  const tally = new ImportTally();
  const writer = new BatchWriter(
    new TableWriter(client, target, { replaces, wasEmpty: sample.isEmpty, renewsVersions: true }, tally),
  );
  const keys = new KeyIndex(target.keys);
  const progress = new Progress(name);
  let fraction: number | undefined;
  let [position, lastLine, sharesLines, isCsv] = [0, 0, false, false];
  const onLayout = (layout: CsvLayout): void => {
    isCsv = true;
    checkTypes(name, layout, options, isOnlyFile);
  };
  const onColumns = (columns: Columns): void => reportColumns(name, columns);
  const onProgress = (read: number): void => {
    fraction = read;
  };
  let failure: unknown;
  try {
    const batches = readItemFile(file, { ...target, known }, { ...options, onLayout, onColumns }, onProgress, signal);
    for await (const records of batches) {
      signal.throwIfAborted();
      const entries: ImportEntry[] = [];
      for (const record of records) {
        const { line } = record;
        const earlier = keys.add(record.key ?? record.item, position, line);
        // The later of two items with the same key must find the earlier one in the table.
        if (earlier !== undefined && earlier.position >= tally.completed) {
          await writer.write(entries.splice(0));
          await writer.flush();
        }
        entries.push(Object.assign(record, { position, earlier }));
        sharesLines ||= line === lastLine;
        lastLine = line;
        position += 1;
      }
      await writer.write(entries);
      progress.show(position, fraction);
    }
  } catch (error) {
    failure = signal.aborted ? new Error('interrupted') : error;
  }
  // The reader is ahead of the writer, so a failed write is the earlier error.
  await writer.flush().catch((error: unknown) => {
    failure = error;
  });
  progress.end();
  await client.flush().catch((error: Error) => {
    throw new Error(`${name}: ${error.message}. The storage failed, so any item of this file may be missing`);
  });
  if (failure !== undefined) {
    const doubt = failure instanceof ChecksumError && tally.items > 0 ? '. Any of these items may be wrong' : '';
    throw new Error(
      `${name}: ${describeFailure(failure, target.keys, sharesLines)}. ${tally.describePartial(sharesLines)}${doubt}`,
    );
  }
  if (!isCsv && Object.keys(options.types ?? {}).length > 0)
    console.error(`${name}: --types applies only to CSV, and was ignored`);
  console.log(`Imported ${count(tally.items)} from ${name} into ${table}${tally.describeOthers(sharesLines)}`);
}

/** @throws FileError if --types names something that is not a column */
function checkTypes(file: string, { columns, header }: CsvLayout, { types = {} }: ReadOptions, isOnlyFile: boolean): void {
  const names = columns.filter((name) => name !== undefined);
  for (const unknown of Object.keys(types).filter((name) => !names.includes(name) && !header.includes(name))) {
    const similar = names.find((name) => normalizeName(name) === normalizeName(unknown));
    const reason = `--types names ${unknown}, which is not a column`;
    const advice = similar === undefined ? `The columns are ${excerpt(names.join(', '), 200)}` : `Use ${similar}`;
    // The column may belong to another of the files.
    if (isOnlyFile || similar !== undefined) throw new FileError(undefined, reason, undefined, advice);
    console.error(`${file}: ${reason}`);
  }
}

/** Prints the numeric columns, the warnings and the changed cells. */
function reportColumns(file: string, columns: Columns): void {
  const numeric = columns.all.flatMap((column) => (column?.type === 'N' ? [column.name] : []));
  if (numeric.length > 0) console.log(visible(`numeric columns: ${numeric.join(', ')}`));
  for (const { line, column, reason, remedy } of [...columns.warnings, ...columns.changes])
    console.error(visible(`${file}: line ${line}: ${reason}${remedy === undefined ? '' : ` (${flagsFor(remedy, column)})`}`));
}

/** DynamoDB's messages do not state these limits. */
const LIMITS: readonly (readonly [RegExp, string])[] = [
  [/^Item size/, '400 KB'],
  [/nesting/i, '32 levels'],
];

function describeFailure(error: unknown, keys: readonly string[], sharesLines: boolean): string {
  if (error instanceof ConflictError) {
    const entry = error.entry as ImportEntry;
    const conflict = describeConflict(
      keys,
      entry.item,
      error.names,
      entry.earlier && describePlace(entry.earlier, sharesLines),
    );
    const remedy = entry.earlier ? 'keeps the last of them' : 'overwrites the whole item';
    return `${describePlace(entry, sharesLines)}: ${visible(conflict)} (--replace ${remedy})`;
  }
  const message = visible((error as Error).message).replace(/\.$/, '');
  if (error instanceof FileError)
    return error.remedy === undefined ? message : `${message} (${visible(flagsFor(error.remedy, error.column))})`;
  if (!(error instanceof InvalidItemError)) return message;
  const limit = LIMITS.find(([pattern]) => pattern.test(message))?.[1];
  return `${describePlace(error.entry as ImportEntry, sharesLines)}: ${message}${limit === undefined ? '' : ` (${limit})`}`;
}
