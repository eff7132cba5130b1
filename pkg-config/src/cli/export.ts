// `snowglobe export`: the items of a table into a file.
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
    const texts = format === 'csv' ? csvTexts(items, target) : texted(items, new JsonItemWriter(format as JsonOutputFormat));
    const sink: Writable = out === undefined ? process.stdout : createWriteStream(out);
    await pipeline(Readable.from(texts), sink, { end: out !== undefined }).catch((error: NodeJS.ErrnoException) => {
      // `snowglobe export | head` has read enough.
      if (out !== undefined || error.code !== 'EPIPE') throw error;
    });
    progress.end();
    if (out !== undefined) console.log(`Exported ${count(done)} from ${target.table} to ${out}`);
  });
}

function formatOf(file: string | undefined): Format {
  const ending = extname(file ?? '').slice(1);
  return ending === 'json' || ending === 'csv' ? ending : 'jsonl';
}

async function* scan({ region, table }: Target): AsyncGenerator<Item[]> {
  let start: unknown;
  do {
    const page = await region.call('Scan', { TableName: table, ConsistentRead: true, ExclusiveStartKey: start });
    yield page['Items'] as Item[];
    start = page['LastEvaluatedKey'];
  } while (start !== undefined);
}

async function* texted(pages: AsyncIterable<Item[]>, writer: JsonItemWriter): AsyncGenerator<string> {
  for await (const page of pages) yield writer.write(page);
  yield writer.end();
}

/** The header of separated values names all attributes, which are known after the last item only. So the items wait in a file. */
async function* csvTexts(pages: AsyncIterable<Item[]>, { keys, types }: Target): AsyncGenerator<string> {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-export-'));
  try {
    const file = join(folder, 'items');
    const columns = new Set(keys);
    const noted = (async function* () {
      for await (const page of pages) {
        for (const item of page) for (const name of Object.keys(item)) columns.add(name);
        yield page;
      }
    })();
    await pipeline(Readable.from(texted(noted, new JsonItemWriter('dynamodb'))), createWriteStream(file, { mode: 0o600 }));
    const names = [...columns];
    yield csvHeader(names) + CSV_LINE_END;
    for await (const items of readItems(createReadStream(file), { keys, types }, { format: 'dynamodb' })) {
      yield items.map(({ item }) => csvRow(item, names, types) + CSV_LINE_END).join('');
    }
  } finally {
    await rm(folder, { recursive: true });
  }
}
