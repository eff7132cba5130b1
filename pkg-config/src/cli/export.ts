// `snowglobe export`: writes the items of a table to a file.
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { Readable, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { parseArgs } from 'node:util';
import type { Item } from '../formats/item.js';
import { readItems } from '../formats/read-items.js';
import { CSV_LINE_END, csvHeader, csvRow, JsonItemWriter, type JsonOutputFormat } from '../formats/write-items.js';
import { Progress } from './progress.js';
import { type Target, targetHelp, targetOptions, withTable } from './target.js';
import { count, UsageError } from './usage.js';

const help = `Usage: snowglobe export --table TABLE [options]

Write a table's items to a file or to stdout.

${targetHelp}  --out FILE        output file (default stdout)
  --format FORMAT   json, jsonl, dynamodb (AWS's export format) or csv (default: from the extension, or jsonl)
  -h, --help        show this help
`;

type Format = JsonOutputFormat | 'csv';
const FORMATS = ['json', 'jsonl', 'dynamodb', 'csv'];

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
  await withTable(values, async (target) => {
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
    const sink: Writable = out === undefined ? process.stdout : createWriteStream(out);
    await pipeline(Readable.from(chunks), sink, { end: out !== undefined }).catch((error: NodeJS.ErrnoException) => {
      // The reader closed the pipe, as in `snowglobe export | head`.
      if (out !== undefined || error.code !== 'EPIPE') throw error;
    });
    progress.end();
    if (out !== undefined) console.log(`Exported ${count(done)} from ${target.table} to ${out}`);
  });
}

function formatOf(file: string | undefined): Format {
  const extension = extname(file ?? '').slice(1);
  return extension === 'json' || extension === 'csv' ? extension : 'jsonl';
}

async function* scan({ client, table }: Target): AsyncGenerator<Item[]> {
  let start: unknown;
  do {
    const page = await client.call('Scan', { TableName: table, ConsistentRead: true, ExclusiveStartKey: start });
    yield page['Items'] as Item[];
    start = page['LastEvaluatedKey'];
  } while (start !== undefined);
}

async function* jsonChunks(pages: AsyncIterable<Item[]>, writer: JsonItemWriter): AsyncGenerator<string> {
  for await (const page of pages) yield writer.write(page);
  yield writer.end();
}

/** The CSV header names all attributes, which are known only after the last item. So the items are spooled to a temporary file. */
async function* csvChunks(pages: AsyncIterable<Item[]>, { keys, types }: Target): AsyncGenerator<string> {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-export-'));
  try {
    const file = join(folder, 'items');
    const columns = new Set(keys);
    const observed = (async function* () {
      for await (const page of pages) {
        for (const item of page) for (const name of Object.keys(item)) columns.add(name);
        yield page;
      }
    })();
    await pipeline(
      Readable.from(jsonChunks(observed, new JsonItemWriter('dynamodb'))),
      createWriteStream(file, { mode: 0o600 }),
    );
    const names = [...columns];
    yield csvHeader(names) + CSV_LINE_END;
    for await (const items of readItems(createReadStream(file), { keys, types }, { format: 'dynamodb' })) {
      yield items.map(({ item }) => csvRow(item, names, types) + CSV_LINE_END).join('');
    }
  } finally {
    await rm(folder, { recursive: true });
  }
}
