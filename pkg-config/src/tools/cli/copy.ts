// `snowglobe copy`: copies tables between endpoints and local databases, using only standard DynamoDB operations. It never writes to the source.
import { rename, rm, writeFile } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { accessOf } from '../../database/client/operations.js';
import { readAccessKeys } from './access-keys.js';
import { type Client, EndpointClient, endpointFromEnvironment } from './client.js';
import { CopyState } from './copy-state.js';
import { isAws } from './credentials.js';
import { parseFilter } from './filter.js';
import { accessTopic, encryptionTopic, endpointTopic } from './help-topics.js';
import { type KeyFlags, keyHelp, keyOptions, readKeys } from './keys.js';
import { LocalClient } from './local-client.js';
import { RateLimiter } from './rate-limiter.js';
import { type CopyOptions, InterruptedError, TableCopy } from './table-copy.js';
import { integer, UsageError } from './usage.js';

const help = `Usage: snowglobe copy TABLE... --from URL (--data DIR | --to URL | --file FILE) [options]

Copy tables with their indexes, settings and items. The source is never modified.
Rerun the same command to resume an interrupted copy. Table names can contain '*', as in 'shop-*'.
The copy stops at a key that the destination already has with other content.

  --from URL              source endpoint, or 'aws' (default AWS_ENDPOINT_URL)
  --data DIR              copy to the database in this directory
  --name NAME             database name within the directory (default snowglobe)
  --no-compression        write uncompressed data to --data
  --key-file FILE         ${keyHelp}
  --to URL                copy to this endpoint, such as http://127.0.0.1:8000, but not to AWS
  --access-key ID:SECRET  credentials for --to, if it requires them (default $SNOWGLOBE_ACCESS_KEY)
  --file FILE             write a snapshot for Snowglobe.restore(), encrypted if there is a key
  --replace               replace items with the same key
  --region NAME           source region (default AWS_REGION)
  --limit N               maximum number of items to copy per table
  --filter TEXT           copy only matching items: "year > 2000 and begins_with(title, 'The')"
  --keys FILE             copy only the items whose keys are in this file (in any format of 'import')
  --segments N            parallel scan segments per table (default 4)
  --read-units N          maximum read capacity units per second
  -h, --help              show this help

--filter is a filter expression with inline values. Quote strings, and put backquotes around
names that are not plain identifiers.

${endpointTopic}
${accessTopic}
${encryptionTopic}`;

export async function copyTables(args: string[]): Promise<void> {
  const { values, positionals: names } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      ...keyOptions,
      from: { type: 'string' },
      data: { type: 'string' },
      name: { type: 'string' },
      'no-compression': { type: 'boolean' },
      to: { type: 'string' },
      'access-key': { type: 'string' },
      file: { type: 'string' },
      replace: { type: 'boolean', default: false },
      region: { type: 'string' },
      limit: { type: 'string' },
      filter: { type: 'string' },
      keys: { type: 'string' },
      segments: { type: 'string', default: '4' },
      'read-units': { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return;
  }
  const { from = endpointFromEnvironment(), to, data, file, limit, filter, keys } = values;
  if (from === undefined) throw new UsageError('--from is required: an endpoint URL, or aws');
  if ([to, data, file].filter((destination) => destination !== undefined).length !== 1) {
    throw new UsageError('A destination is required: --data DIR, --to URL or --file FILE');
  }
  if (keys !== undefined && (filter !== undefined || limit !== undefined))
    throw new UsageError('--keys cannot be combined with --filter or --limit');
  if (to !== undefined && values['key-file'] !== undefined) throw new UsageError('--key-file requires --data or --file');
  const units = values['read-units'];
  const options: CopyOptions = {
    limit: limit === undefined ? Number.POSITIVE_INFINITY : integer('--limit', limit, Number.MAX_SAFE_INTEGER, 1),
    filter: filter === undefined ? undefined : parseFilter(filter),
    keys,
    replaces: values.replace,
    isStaged: file !== undefined,
    // "The first N items" is well defined only for a sequential scan.
    segments: limit === undefined ? integer('--segments', values.segments, 1_000, 1) : 1,
    limiter: new RateLimiter(units === undefined ? undefined : integer('--read-units', units, 1_000_000, 1)),
  };
  const source = await EndpointClient.open('--from', from, values.region);
  const state = await CopyState.open([source.url.href, to ?? data ?? file, values.name, limit, filter, keys]);
  // Without a checkpoint, leftovers of an earlier copy may be stale.
  if (file !== undefined && Object.keys(state.tables).length === 0)
    await rm(stagingDirectory(file), { recursive: true, force: true });
  const target = await openTarget(source, values);
  state.flush = () => target.flush();
  const copy = new TableCopy(readOnly(source), target, options, state);
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.once(signal, () => {
      copy.stop();
      console.error('Stopping after the pages in flight');
    });
  try {
    for (const table of await copy.resolveTables(names)) await copy.copyTable(table);
    if (file !== undefined) await writeSnapshot(target as LocalClient, file);
    await state.delete();
  } catch (error) {
    // A copy with --keys restarts from its file, so it needs no checkpoint.
    if (keys === undefined && Object.keys(state.tables).length > 0) await state.save();
    if (!(error instanceof InterruptedError)) throw error;
    throw new Error('Interrupted. Rerun the same command to resume');
  } finally {
    await target.close();
  }
  if (file !== undefined) await rm(stagingDirectory(file), { recursive: true });
}

interface Destination extends KeyFlags {
  readonly data?: string | undefined;
  readonly name?: string | undefined;
  readonly 'no-compression'?: boolean | undefined;
  readonly to?: string | undefined;
  readonly file?: string | undefined;
  readonly 'access-key'?: string | undefined;
}

/** The directory that holds the database until its snapshot is written. */
const stagingDirectory = (file: string): string => `${file}.part`;

async function openTarget(source: EndpointClient, destination: Destination): Promise<Client> {
  const { data, name, to, file, 'access-key': key } = destination;
  if (to === undefined) {
    return LocalClient.open({
      storage: { directory: data ?? stagingDirectory(file!) },
      ...(await readKeys(destination)),
      compression: !destination['no-compression'],
      ...(name === undefined ? {} : { name }),
    });
  }
  validateTarget(source.url, to);
  const [accessKeyId, secretAccessKey] = readAccessKeys(key)?.[0] ?? ['local', 'local'];
  return EndpointClient.withIdentity('--to', to, {
    region: source.region,
    credentials: async () => ({ accessKeyId, secretAccessKey }),
  });
}

/** Copies are for testing: swapped arguments must not modify tables on AWS. @throws UsageError */
export function validateTarget(source: URL, to: string): void {
  const url = URL.canParse(to) ? new URL(to) : undefined;
  if (to === 'aws' || (url !== undefined && isAws(url.hostname))) throw new UsageError('--to: copy does not write to AWS');
  // One Worker may serve several databases, each under its own path.
  const base = ({ origin, pathname }: URL): string => origin + pathname.replace(/\/$/, '');
  if (url !== undefined && base(url) === base(source)) throw new UsageError('--to and --from are the same endpoint');
}

/** Wraps a client so that it rejects writes. */
function readOnly(client: Client): Client {
  return {
    concurrency: client.concurrency,
    call(operation, input) {
      if (accessOf(operation) !== 'read') throw new Error(`${operation} would modify the source`);
      return client.call(operation, input);
    },
    flush: () => client.flush(),
    close: () => client.close(),
  };
}

async function writeSnapshot({ db }: LocalClient, file: string): Promise<void> {
  await writeFile(`${file}.new`, await db.snapshot());
  await rename(`${file}.new`, file);
  console.log(`Wrote ${file}`);
}
