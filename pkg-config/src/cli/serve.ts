// `snowglobe serve`: serves a database over HTTP until SIGINT or SIGTERM.
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { DatabaseClosedError, type OpenOptions, type RegionNetworkOptions, Snowglobe } from 'snowglobe';
import type { ServedBuckets } from '../server/buckets.js';
import type { Endpoint } from '../server/routes.js';
import { type RunningServer, serve } from './listener/server.js';
import { accessKey, assignment, integer, UsageError } from './usage.js';

export const serveHelp = `Usage: snowglobe serve [options]

Serve a database and its console over HTTP.

  --port N                port to listen on (default 8000; 0 picks a free port)
  --host HOST             address to listen on (default 127.0.0.1)
  --data DIR              persist the database in this directory
  --name NAME             database name within the directory (default snowglobe)
  --cache-bytes N         size of the block cache with --data (default 33554432)
  --memory                keep the database in memory (the default without --data)
  --region NAME           region in ARNs, for requests that specify none (default local-1)
  --regions A,B           serve multiple regions; requests are routed by the region in their signature
  --region-latency A-B    simulated latency between regions, in milliseconds: 80 or 60-90
  --seed N                seed for all generated IDs and random choices
  --latency A-B           simulated latency between replicas, in milliseconds: 5 or 1-20
  --throttling            throttle requests that exceed table, index or partition capacity
  --faults SEED           inject random replica crashes, pauses and network partitions from this seed
  --control               let local programs inject faults and read cluster events over HTTP
  --console DIR           serve the console from this directory ('none' disables it)
  --template PATH         create missing tables from a CloudFormation, SAM, CDK or Terraform template
  --parameter NAME=VALUE  set a template parameter (repeatable)
  --buckets DIR           use each subdirectory as an S3 bucket for import and export
  --access-key ID:SECRET  require requests to be signed with this key (repeatable)
  --private               allow only loopback origins; with --access-key, require a key on every route
  --cors ORIGINS          allow only these origins: https://a.example,http://localhost:5173
  -h, --help              show this help
`;

interface Command {
  readonly open: OpenOptions;
  /** Undefined for a single region. */
  readonly regions: { readonly names: string[]; readonly network: RegionNetworkOptions } | undefined;
  readonly port: number;
  readonly host: string;
  readonly console: string | undefined;
  /** Whether programs may control the cluster. */
  readonly control: boolean;
  readonly private: boolean;
  /** The allowed origins; undefined for the default. */
  readonly cors: string[] | undefined;
  /** The seed for fault injection; undefined if it is off. */
  readonly faults: number | undefined;
  /** The path of a template whose tables are created. */
  readonly template: string | undefined;
  readonly parameters: Record<string, string>;
  readonly buckets: ServedBuckets | undefined;
  /** Whether neither --data nor --memory was specified. */
  readonly isStorageDefault: boolean;
}

function parse(args: string[]): Command | 'help' | 'version' {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      port: { type: 'string', default: '8000' },
      host: { type: 'string', default: '127.0.0.1' },
      data: { type: 'string' },
      name: { type: 'string' },
      'cache-bytes': { type: 'string' },
      memory: { type: 'boolean', default: false },
      region: { type: 'string' },
      regions: { type: 'string' },
      'region-latency': { type: 'string' },
      seed: { type: 'string' },
      latency: { type: 'string' },
      throttling: { type: 'boolean', default: false },
      console: { type: 'string' },
      control: { type: 'boolean', default: false },
      faults: { type: 'string' },
      template: { type: 'string' },
      parameter: { type: 'string', multiple: true, default: [] },
      buckets: { type: 'string' },
      'access-key': { type: 'string', multiple: true },
      private: { type: 'boolean', default: false },
      cors: { type: 'string', multiple: true },
      help: { type: 'boolean', short: 'h', default: false },
      version: { type: 'boolean', short: 'v', default: false },
    },
  });
  if (values.help) return 'help';
  if (values.version) return 'version';
  if (positionals.length === 0) throw new UsageError("A command is required: use 'snowglobe serve' with these options");
  if (positionals.length !== 1 || positionals[0] !== 'serve')
    throw new UsageError(`Unknown command '${positionals.join(' ')}'`);
  if (values.memory && values.data !== undefined) throw new UsageError('--memory and --data are mutually exclusive');
  if (values.data === '') throw new UsageError('--data requires a directory');
  if (values.name === '') throw new UsageError('--name requires a database name');
  if (values.parameter.length > 0 && values.template === undefined) throw new UsageError('--parameter requires --template');
  const open: OpenOptions = {
    region: values.region ?? 'local-1',
    storage: values.data === undefined ? 'memory' : { directory: values.data },
  };
  if (values.name !== undefined) open.name = values.name;
  if (values['cache-bytes'] !== undefined)
    open.cacheBytes = integer('--cache-bytes', values['cache-bytes'], Number.MAX_SAFE_INTEGER);
  if (values.seed !== undefined) open.seed = integer('--seed', values.seed, Number.MAX_SAFE_INTEGER);
  if (values.latency !== undefined) open.cluster = { network: { latencyMs: latency('--latency', values.latency) } };
  if (values.throttling) open.cluster = { ...open.cluster, throttling: true };
  const buckets = values.buckets === undefined ? undefined : bucketsIn(values.buckets);
  if (buckets !== undefined)
    open.buckets = (name) => {
      const directory = buckets.find(name);
      return directory === undefined ? undefined : { directory };
    };
  if (values['access-key'] !== undefined) open.credentials = Object.fromEntries(values['access-key'].map(accessKey));
  return {
    open,
    regions: regionsOf(values),
    port: integer('--port', values.port, 65_535),
    host: values.host,
    console: consoleFolder(values.console),
    control: values.control,
    private: values.private,
    cors: values.cors?.flatMap((list) => list.split(',')).map(origin),
    faults: values.faults === undefined ? undefined : integer('--faults', values.faults, Number.MAX_SAFE_INTEGER),
    template: values.template,
    parameters: Object.fromEntries(values.parameter.map((text) => assignment('--parameter', text))),
    buckets,
    isStorageDefault: values.data === undefined && !values.memory,
  };
}

function regionsOf(values: { region?: string; regions?: string; 'region-latency'?: string }): Command['regions'] {
  const { region, regions, 'region-latency': between } = values;
  if (regions === undefined) {
    if (between !== undefined) throw new UsageError('--region-latency requires --regions');
    return undefined;
  }
  if (region !== undefined) throw new UsageError('--region and --regions are mutually exclusive');
  const names = regions.split(',').map((name) => name.trim());
  const areNames = names.every((name) => /^[a-z0-9-]+$/.test(name)) && new Set(names).size === names.length;
  if (!areNames) throw new UsageError(`--regions must be distinct names such as eu-west-1,us-east-1, not '${regions}'`);
  return { names, network: between === undefined ? {} : { latencyMs: latency('--region-latency', between) } };
}

/** Normalises an origin to the form that browsers send. Accepts `*`. */
function origin(given: string): string {
  const text = given.trim();
  if (text === '*') return text;
  const url = /^[a-z][\w+.-]*:\/\/[^/?#@*]+\/?$/i.test(text) && URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined)
    throw new UsageError(`--cors must be origins such as https://app.example,http://localhost:5173, not '${text}'`);
  // `url.origin` is 'null' for the schemes of extensions and mobile apps.
  return `${url.protocol}//${url.host}`;
}

function latency(option: string, text: string): [number, number] {
  const [, from, to] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  const range: [number, number] = [Number(from), Number(to ?? from)];
  if (from === undefined || range[0] > range[1])
    throw new UsageError(`${option} must be milliseconds such as 5 or 1-20, not '${text}'`);
  return range;
}

/** Each subdirectory is a bucket, including those created later. */
function bucketsIn(folder: string): ServedBuckets {
  if (!existsSync(folder)) throw new UsageError(`--buckets: directory not found: ${folder}`);
  return {
    folder,
    names: async () => {
      const entries = await readdir(folder, { withFileTypes: true });
      return entries
        .filter((entry) => entry.isDirectory())
        .map(({ name }) => name)
        .filter(isBucketName)
        .sort();
    },
    find: (name) => {
      const directory = join(folder, name);
      return isBucketName(name) && existsSync(directory) ? directory : undefined;
    },
  };
}

/** False for names that escape the folder, and for hidden folders. */
function isBucketName(name: string): boolean {
  return basename(name) === name && !name.startsWith('.');
}

/** The package includes the console next to `dist`. A checkout may not have built it. */
function consoleFolder(given: string | undefined): string | undefined {
  if (given === 'none') return undefined;
  if (given !== undefined) {
    if (!existsSync(given)) throw new UsageError(`--console: directory not found: ${given}`);
    return given;
  }
  const bundled = fileURLToPath(new URL('../console', import.meta.url));
  return existsSync(bundled) ? bundled : undefined;
}

/** `args` include the word `serve`, which may follow its options. Returns without serving for --help and --version. */
export async function serveDatabase(args: string[]): Promise<'help' | 'version' | undefined> {
  const command = parse(args);
  if (typeof command === 'string') return command;
  await run(command);
  return undefined;
}

async function run(command: Command): Promise<void> {
  const { opened, db, regionOf, endpoint } = await open(command);
  const { port, host, console: folder } = command;
  const control = command.control ? db.cluster : undefined;
  const start = async (): Promise<RunningServer> => {
    if (command.template !== undefined) await createTables(db, command.template, command.parameters);
    return serve(endpoint, {
      port,
      host,
      console: folder,
      control,
      watch: db.cluster,
      metrics: db.metrics,
      scaled: regionOf,
      live: db,
      past: db,
      buckets: command.buckets,
      credentials: command.open.credentials,
      private: command.private,
      cors: command.cors,
      onForeignOrigin: warnOfOrigin,
    });
  };
  const server = await start().catch(async (error: unknown) => {
    await opened.close();
    throw error;
  });
  const signalled = new Promise<void>((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => resolve());
  });
  const lines = [`listening on ${server.url}`];
  if (command.isStorageDefault)
    lines.push('The data is in memory and is lost when this process exits; use --data DIR to persist it.');
  if (server.openRoutes.length > 0) {
    lines.push(`These routes need no access key: ${server.openRoutes.join(', ')}. --private requires one on all of them.`);
  }
  // In one write, so that a program that waits for the first line has the others too.
  console.log(lines.join('\n'));
  if (command.faults !== undefined) void injectFaults(db, command.faults);
  await signalled;
  await server.stop();
  await opened.close();
}

function warnOfOrigin(origin: string): void {
  console.error(
    `snowglobe: received a cross-origin request from ${origin}. Any website can use this database: ` +
      '--cors ORIGINS allows only the listed origins, and --private only loopback origins.',
  );
}

/** Opens one region or several. The console shows the first. */
async function open({ open, regions }: Command): Promise<{
  opened: { close(): Promise<void> };
  db: Snowglobe;
  regionOf: (name: string | undefined) => Snowglobe;
  endpoint: Endpoint;
}> {
  if (regions === undefined) {
    const db = await Snowglobe.open(open);
    return { opened: db, db, regionOf: () => db, endpoint: db.httpEndpoint() };
  }
  const opened = await Snowglobe.openRegions(regions.names, open);
  opened.setNetwork(regions.network);
  const db = opened.get(regions.names[0]!);
  const regionOf = (name = '') => (regions.names.includes(name) ? opened.get(name) : db);
  return { opened, db, regionOf, endpoint: opened.httpEndpoint() };
}

/** Creates the template's missing tables, and reports existing tables that differ from it. */
async function createTables(db: Snowglobe, template: string, parameters: Record<string, string>): Promise<void> {
  const tables = await db.createFrom(template, { parameters });
  const created = tables.filter(({ state }) => state === 'created').map(({ TableName }) => TableName);
  if (created.length > 0) console.log(`created ${created.join(', ')}`);
  for (const { TableName, differences } of tables.filter(({ state }) => state === 'different')) {
    console.error(`snowglobe: the table ${TableName} already exists and differs from the template:`);
    for (const difference of differences) console.error(`  ${difference}`);
  }
}

/** Injects random faults until the database is closed, with the next seed in each round. */
async function injectFaults(db: Snowglobe, first: number): Promise<void> {
  const log = (text: string): void => console.error(`${new Date().toISOString()} ${text}`);
  for (let seed = first; ; seed = (seed + 1) % Number.MAX_SAFE_INTEGER) {
    log(`injecting faults with seed ${seed}`);
    try {
      await db.cluster.shake({ seed, onFault: log });
    } catch (error) {
      if (!(error instanceof DatabaseClosedError))
        log(`fault injection stopped: ${error instanceof Error ? error.message : error}`);
      return;
    }
  }
}
