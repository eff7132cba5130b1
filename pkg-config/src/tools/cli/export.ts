// `snowglobe export`: writes the items of a table to a file.
import { extname } from 'node:path';
import { Readable, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { parseArgs } from 'node:util';
import { createGzip } from 'node:zlib';
import { CsvItemWriter } from '../../base/formats/csv-writer.js';
import type { Item } from '../../base/formats/item.js';
import { JsonItemWriter, type JsonOutputFormat } from '../../base/formats/write-items.js';
import { directoryTopic, endpointTopic } from './help-topics.js';
import { writeOutputFile } from './output-file.js';
import { Progress } from './progress.js';
import { Spool } from './spool.js';
import { type Target, targetHelp, targetOptions, withTable } from './target.js';
import { count, UsageError } from './usage.js';

const help = `Usage: snowglobe export --table TABLE [options]

Write a table's items to a file or to stdout. With --data, they are those of one moment, even beside a writer.
An --endpoint is scanned page by page, so stop its writes first.

${targetHelp}  --out FILE        output file, compressed with gzip if its name ends in .gz (default stdout)
  --format FORMAT   json, jsonl, dynamodb (AWS's export format) or csv (default: from the extension, or jsonl)
  -h, --help        show this help

If --out is a regular file in a writable directory, only a complete export replaces it.
A killed command leaves 'FILE.*.partial' behind.

${directoryTopic}
${endpointTopic}`;

type Format = JsonOutputFormat | 'csv';
const FORMATS = ['json', 'jsonl', 'dynamodb', 'csv'];
const GZIP_EXTENSION = /\.gz$/i;
/** The extensions of formats that a user may expect, but that cannot be exported. */
const UNSUPPORTED_EXTENSION = /\.(?:ion|tsv|xlsx?|parquet|ya?ml|zip|zstd?)(?=(?:\.gz)?$)/i;

export async function exportItems(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      ...targetOptions,
      out: { type: 'string' },
      format: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return;
  }
  const { out, format = formatOf(out) } = values;
  if (!FORMATS.includes(format)) throw new UsageError(`--format must be json, jsonl, dynamodb or csv, not '${format}'`);
  const [unsupported] = UNSUPPORTED_EXTENSION.exec(out ?? '') ?? [];
  if (unsupported !== undefined)
    console.error(`snowglobe: cannot export ${unsupported} files, so ${out} will contain ${format}`);
  await withTable(values, 'read', async (target) => {
    const progress = new Progress(target.table);
    let done = 0;
    const items = (async function* () {
      for await (const page of scan(target)) {
        done += page.length;
        progress.show(done, target.itemCount === 0 ? undefined : done / target.itemCount);
        yield page;
      }
    })();
    const chunks =
      format === 'csv' ? csvChunks(items, target) : jsonChunks(items, new JsonItemWriter(format as JsonOutputFormat));
    const source = Readable.from(chunks);
    const write = (sink: Writable) =>
      GZIP_EXTENSION.test(out ?? '')
        ? pipeline(source, createGzip(), sink)
        : pipeline(source, sink, { end: out !== undefined });
    const written = out === undefined ? write(process.stdout) : writeOutputFile(out, write);
    await written.catch((error: NodeJS.ErrnoException) => {
      // The reader closed the pipe, as in `snowglobe export | head`.
      if (out !== undefined || error.code !== 'EPIPE') throw error;
    });
    progress.end();
    if (out !== undefined) console.log(`Exported ${count(done)} from ${target.table} to ${out}`);
  });
}

function formatOf(file: string | undefined): Format {
  const extension = extname(file?.replace(GZIP_EXTENSION, '') ?? '')
    .slice(1)
    .toLowerCase();
  return extension === 'json' || extension === 'csv' ? extension : 'jsonl';
}

/** Bounds the text of a page, also where each CSV row has thousands of empty cells. */
const PAGE_ITEMS = 2_000;

async function* scan({ client, table }: Target): AsyncGenerator<Item[]> {
  let start: unknown;
  do {
    const page = await client.call('Scan', {
      TableName: table,
      ConsistentRead: true,
      Limit: PAGE_ITEMS,
      ExclusiveStartKey: start,
    });
    yield page['Items'] as Item[];
    start = page['LastEvaluatedKey'];
  } while (start !== undefined);
}

async function* jsonChunks(pages: AsyncIterable<Item[]>, writer: JsonItemWriter): AsyncGenerator<string> {
  for await (const page of pages) yield writer.write(page);
  yield writer.end();
}

/** The header names all attributes, which are known only after the last item. So the rows are spooled. */
async function* csvChunks(pages: AsyncIterable<Item[]>, target: Target): AsyncGenerator<string> {
  const writer = new CsvItemWriter(target);
  const spool = new Spool();
  const widths: number[] = [];
  try {
    for await (const items of pages) {
      const { text, width } = writer.write(items);
      await spool.append(Buffer.from(text));
      widths.push(width);
    }
    yield writer.header();
    let index = 0;
    for await (const bytes of spool.read()) {
      const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
      yield writer.finish({ text, width: widths[index++]! });
    }
  } finally {
    await spool.close();
  }
}
