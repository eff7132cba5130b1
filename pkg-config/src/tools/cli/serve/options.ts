// The options of `snowglobe serve`.
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type { ArchiveOptions, OpenOptions, RegionNetworkOptions } from 'snowglobe';
import type { ServedBuckets } from '../../server/buckets.js';
import type { TableDelays } from '../../server/table-delays.js';
import { readAccessKeys } from '../access-keys.js';
import { DAYS_MAX, locationHelp } from '../archive/location.js';
import { accessTopic, archiveTopic, encryptionTopic } from '../help-topics.js';
import { keyHelp, keyOptions } from '../keys.js';
import { bundledConsole } from '../listener/console-files.js';
import { assignment, integer, UsageError } from '../usage.js';
import {
  checkDynaliteOptions,
  dynamoDbLocalFlag,
  emulatorHelp,
  emulatorOptions,
  tableDelaysOf,
  withEmulatorFlags,
} from './emulator-flags.js';
import type { SeparateOptions } from './separate-databases.js';

export const serveHelp = `Usage: snowglobe serve [options]

Serve a database and its console over HTTP, until SIGINT or SIGTERM. When it is ready, it prints
'listening on http://127.0.0.1:8000'. AWS clients need only that endpoint and placeholder credentials.
Other clients must send AWS's headers, such as 'content-type: application/x-amz-json-1.0' and
'x-amz-target: DynamoDB_20120810.ListTables'.

  --port N                port to listen on (default 8000; 0 picks a free port)
  --host HOST             address to listen on (default 127.0.0.1)
  --data DIR              persist the database in this directory
  --name NAME             database name within the directory (default snowglobe)
  --followers             share --data with other processes that have this option
  --read-only             serve the database in --data without locking or changing it
  --cache-bytes N         size of the block cache with --data (default 33554432)
  --no-compression        write uncompressed data to --data
  --key-file FILE         ${keyHelp}
  --archive URL           back up --data continuously to ${locationHelp}
  --archive-days N        number of days that can be restored (default 35, or the archive's if longer)
  --archive-interval-ms N
                          delay before a write is uploaded (default 10000)
  --archive-restart       upload a full copy, and make it the database's history (pass it only once)
  --archive-replaces ID   start empty although --archive has this incarnation, which stays restorable
  --restore-if-empty      restore from --archive first if --data has no database
                          (a preview: overlapping deployments need a shared store)
  --no-archive            do not warn that --data had an archive
  --read-timeout-ms N     deadline of a storage read or write (default 30000)
  --memory                keep the database in memory; the default, unless there is --name, an access key
                          or a flag of DynamoDB Local
  --region NAME           region in ARNs, for requests that specify none (default local-1)
  --account ID            account in ARNs, 12 digits
  --regions A,B           serve multiple regions; requests are routed by the region in their signature
  --region-latency A-B    simulated latency between regions, in milliseconds: 80 or 60-90
  --separate-databases    serve a separate database for each access key and region
  --max-databases N       maximum number of separate databases (default 64, at most 10000)
  --console-key ID        show the separate database of this access key in the console
  --seed N                seed for all generated IDs and random choices
  --latency A-B           simulated latency between replicas, in milliseconds: 5 or 1-20
  --throttling            throttle requests that exceed table, index or partition capacity
  --transient-states      keep tables CREATING, UPDATING and DELETING for a few seconds, as AWS does
  --faults SEED           inject random replica crashes, pauses and network partitions from this seed
  --control               let local programs use forks at /db/NAME, inject faults and read cluster events over HTTP
  --max-forks N           maximum number of forks with --control (default 256, at most 10000)
  --console DIR           serve the console from this directory ('none' disables it)
  --template PATH         create missing tables from a template, such as CloudFormation or serverless.yml (repeatable)
  --parameter NAME=VALUE  set a template parameter (repeatable)
  --run-ttl               let TTL delete expired items although --data has a schema version
  --buckets DIR           use each subdirectory as an S3 bucket for import and export
  --access-key ID:SECRET  require requests to be signed with this key (repeatable; default $SNOWGLOBE_ACCESS_KEY)
  --no-access-key         serve --data without a key on an address other than loopback
  --cors ORIGINS          allow web pages of these origins instead of those on loopback:
                          https://a.example,http://localhost:5173 (repeatable)
  --private               reject other websites, and require any access key on every route (the default)
  --no-private            allow every origin and host name, and serve the cluster's routes and CloudWatch without a key
  --verbose               log the time, operation and status of each API request
  -h, --help              show this help
  -v, --version           show the package version

--followers, --read-only and --archive cannot be combined with --regions or --separate-databases,
nor --archive with --read-only. For keys, origins and routes, see docs/reference/access.md.

${emulatorHelp}
${accessTopic}
${archiveTopic}
${encryptionTopic}`;

const EXCLUSIVE = [
  ['memory', 'data'],
  ['private', 'no-private'],
  ['access-key', 'no-access-key'],
  ['archive', 'no-archive'],
  ['archive-replaces', 'restore-if-empty'],
  ['archive', 'memory'],
  ['archive', 'read-only'],
  ['archive', 'regions'],
  ['archive', 'separate-databases'],
  ['followers', 'regions'],
  ['followers', 'separate-databases'],
  ['read-only', 'regions'],
  ['read-only', 'separate-databases'],
  ['read-only', 'optimizeDbBeforeStartup'],
  ['region', 'regions'],
  ['separate-databases', 'regions'],
  ['separate-databases', 'sharedDb'],
  ['transient-states', 'createTableMs'],
  ['transient-states', 'updateTableMs'],
  ['transient-states', 'deleteTableMs'],
] as const;

const REQUIRES = [
  ['key-file', 'data'],
  ['followers', 'data'],
  ['archive', 'data'],
  ['archive-days', 'archive'],
  ['archive-restart', 'archive'],
  ['archive-replaces', 'archive'],
  ['restore-if-empty', 'archive'],
  ['archive-interval-ms', 'archive'],
] as const;

export interface Command {
  readonly open: OpenOptions;
  /** Undefined if the data is in memory. */
  readonly directory: string | undefined;
  readonly keyFile: string | undefined;
  readonly archive: ({ readonly location: string } & Omit<ArchiveOptions, 'storage'>) | undefined;
  readonly restartsArchive: boolean;
  /** Whether each database is compacted before it is served. */
  readonly compact: boolean;
  /** Undefined if all clients share a database. */
  readonly separate: SeparateOptions | undefined;
  readonly tableDelays: TableDelays | undefined;
  readonly verbose: boolean;
  /** Undefined for a single region. */
  readonly regions: { readonly names: string[]; readonly network: RegionNetworkOptions } | undefined;
  readonly port: number;
  readonly host: string;
  readonly console: string | undefined;
  /** Whether programs may control the cluster. */
  readonly control: boolean;
  readonly maxForks: number;
  readonly private: boolean;
  /** Set by --no-access-key. */
  readonly waivesAccessKey: boolean;
  /** The allowed origins; undefined for the default. */
  readonly cors: string[] | undefined;
  /** The seed for fault injection; undefined if it is off. */
  readonly faults: number | undefined;
  /** The paths of the templates whose tables are created. */
  readonly templates: readonly string[];
  readonly parameters: Record<string, string>;
  /** Set by --run-ttl. */
  readonly runsTtl: boolean;
  readonly buckets: ServedBuckets | undefined;
  /** Whether neither --data nor --memory was specified. */
  readonly isStorageDefault: boolean;
}

/** @throws UsageError, or an error of `parseArgs` */
export function parseCommand(args: string[]): Command | 'help' | 'version' {
  const command = withEmulatorFlags(args, parse);
  if (typeof command !== 'string' && command.isStorageDefault) checkDefaultStorage(command.open, dynamoDbLocalFlag(args));
  return command;
}

/** A name, a key and DynamoDB Local's flags all suggest that the data should be kept, so memory must be a choice. */
function checkDefaultStorage({ name, credentials }: OpenOptions, emulatorFlag: string | undefined): void {
  if (emulatorFlag !== undefined)
    throw new UsageError(`${emulatorFlag} requires -dbPath DIR to keep the data, or -inMemory to lose it at exit`);
  if (name === undefined && credentials === undefined) return;
  const cause = name === undefined ? 'An access key' : '--name';
  throw new UsageError(`${cause} requires --data DIR to keep the data, or --memory to lose it at exit`);
}

function parse(args: string[]): Command | 'help' | 'version' {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      ...emulatorOptions,
      ...keyOptions,
      archive: { type: 'string' },
      'no-archive': { type: 'boolean' },
      'archive-restart': { type: 'boolean' },
      'restore-if-empty': { type: 'boolean' },
      'archive-replaces': { type: 'string' },
      'archive-days': { type: 'string' },
      'archive-interval-ms': { type: 'string' },
      port: { type: 'string', default: '8000' },
      host: { type: 'string', default: '127.0.0.1' },
      data: { type: 'string' },
      followers: { type: 'boolean' },
      name: { type: 'string' },
      'read-only': { type: 'boolean', default: false },
      'read-timeout-ms': { type: 'string' },
      'cache-bytes': { type: 'string' },
      'no-compression': { type: 'boolean' },
      memory: { type: 'boolean', default: false },
      region: { type: 'string' },
      account: { type: 'string' },
      regions: { type: 'string' },
      'region-latency': { type: 'string' },
      'separate-databases': { type: 'boolean', default: false },
      'max-databases': { type: 'string' },
      'console-key': { type: 'string' },
      'transient-states': { type: 'boolean', default: false },
      verbose: { type: 'boolean', default: false },
      seed: { type: 'string' },
      latency: { type: 'string' },
      throttling: { type: 'boolean', default: false },
      console: { type: 'string' },
      control: { type: 'boolean', default: false },
      'max-forks': { type: 'string' },
      faults: { type: 'string' },
      template: { type: 'string', multiple: true, default: [] },
      parameter: { type: 'string', multiple: true, default: [] },
      'run-ttl': { type: 'boolean', default: false },
      buckets: { type: 'string' },
      'access-key': { type: 'string', multiple: true },
      'no-access-key': { type: 'boolean', default: false },
      private: { type: 'boolean' },
      'no-private': { type: 'boolean' },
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
  for (const [one, other] of EXCLUSIVE) {
    const areBothSet = [values[one], values[other]].every((value) => value !== undefined && value !== false);
    if (areBothSet) throw new UsageError(`--${one} and --${other} are mutually exclusive`);
  }
  for (const [one, other] of REQUIRES) {
    if (values[one] !== undefined && values[other] === undefined) throw new UsageError(`--${one} requires --${other}`);
  }
  checkDynaliteOptions(values);
  if (values.data === '') throw new UsageError('--data requires a directory');
  if (values['read-only'] && values.data === undefined) throw new UsageError('--read-only requires --data');
  if (values.name === '') throw new UsageError('--name requires a database name');
  if (values.parameter.length > 0 && values.template.length === 0) throw new UsageError('--parameter requires --template');
  if (values['max-forks'] !== undefined && !values.control) throw new UsageError('--max-forks requires --control');
  const open: OpenOptions = {
    region: values.region ?? 'local-1',
    ...(values.account !== undefined && { account: values.account }),
    storage: values.data === undefined ? 'memory' : { directory: values.data, ...(values.followers && { followers: true }) },
  };
  if (values['read-only']) open.readOnly = true;
  if (values['no-archive']) open.archive = false;
  if (values['no-compression']) open.compression = false;
  if (values.name !== undefined) open.name = values.name;
  if (values['read-timeout-ms'] !== undefined)
    open.readTimeoutMs = integer('--read-timeout-ms', values['read-timeout-ms'], Number.MAX_SAFE_INTEGER, 1);
  if (values['cache-bytes'] !== undefined)
    open.cacheBytes = integer('--cache-bytes', values['cache-bytes'], Number.MAX_SAFE_INTEGER);
  if (values.seed !== undefined) open.seed = integer('--seed', values.seed, Number.MAX_SAFE_INTEGER);
  if (values.latency !== undefined) open.cluster = { network: { latencyMs: latency('--latency', values.latency) } };
  if (values.throttling) open.cluster = { ...open.cluster, throttling: true };
  if (values['transient-states']) open.cluster = { ...open.cluster, transientStates: true };
  const buckets = values.buckets === undefined ? undefined : bucketsIn(values.buckets);
  if (buckets !== undefined)
    open.buckets = (name) => {
      const directory = buckets.find(name);
      return directory === undefined ? undefined : { directory };
    };
  const accessKeys = readAccessKeys(values['access-key']);
  if (accessKeys !== undefined && values['no-access-key'])
    throw new UsageError('SNOWGLOBE_ACCESS_KEY and --no-access-key are mutually exclusive');
  if (accessKeys !== undefined) open.credentials = Object.fromEntries(accessKeys);
  return {
    open,
    directory: values.data,
    keyFile: values['key-file'],
    archive: archiveOf(values),
    restartsArchive: values['archive-restart'] === true,
    compact: values.optimizeDbBeforeStartup === true,
    separate: separateOf(values, open),
    tableDelays: tableDelaysOf(values),
    verbose: values.verbose,
    regions: regionsOf(values),
    port: integer('--port', values.port, 65_535),
    host: values.host,
    console: consoleFolder(values.console),
    control: values.control,
    maxForks: integer('--max-forks', values['max-forks'] ?? '256', 10_000, 1),
    private: values['no-private'] !== true,
    waivesAccessKey: values['no-access-key'],
    cors: values.cors?.flatMap((list) => list.split(',')).map(origin),
    faults: values.faults === undefined ? undefined : integer('--faults', values.faults, Number.MAX_SAFE_INTEGER),
    templates: values.template,
    parameters: Object.fromEntries(values.parameter.map((text) => assignment('--parameter', text))),
    runsTtl: values['run-ttl'],
    buckets,
    isStorageDefault: values.data === undefined && !values.memory,
  };
}

function archiveOf(values: {
  archive?: string;
  'archive-replaces'?: string;
  'archive-days'?: string;
  'archive-interval-ms'?: string;
  'restore-if-empty'?: boolean;
}): Command['archive'] {
  const { archive: location, 'archive-days': days, 'archive-interval-ms': interval } = values;
  if (location === undefined) return undefined;
  return {
    location,
    restoreIfEmpty: values['restore-if-empty'] === true,
    ...(values['archive-replaces'] !== undefined && { replaces: values['archive-replaces'] }),
    ...(days !== undefined && { days: integer('--archive-days', days, DAYS_MAX, 1) }),
    ...(interval !== undefined && { intervalMs: integer('--archive-interval-ms', interval, 86_400_000, 1) }),
  };
}

function regionsOf(values: { regions?: string; 'region-latency'?: string }): Command['regions'] {
  const { regions, 'region-latency': between } = values;
  if (regions === undefined) {
    if (between !== undefined) throw new UsageError('--region-latency requires --regions');
    return undefined;
  }
  const names = regions.split(',').map((name) => name.trim());
  const areNames = names.every((name) => /^[a-z0-9-]+$/.test(name)) && new Set(names).size === names.length;
  if (!areNames) throw new UsageError(`--regions must be distinct names such as eu-west-1,us-east-1, not '${regions}'`);
  return { names, network: between === undefined ? {} : { latencyMs: latency('--region-latency', between) } };
}

function separateOf(
  values: { 'separate-databases'?: boolean; 'max-databases'?: string; 'console-key'?: string },
  { credentials }: OpenOptions,
): SeparateOptions | undefined {
  const { 'max-databases': max = '64', 'console-key': consoleKey } = values;
  if (values['separate-databases'] !== true) {
    const needless = (['max-databases', 'console-key'] as const).find((name) => values[name] !== undefined);
    if (needless !== undefined) throw new UsageError(`--${needless} requires --separate-databases`);
    return undefined;
  }
  if (consoleKey === '') throw new UsageError('--console-key requires an access key ID');
  if (consoleKey !== undefined && credentials !== undefined && !Object.hasOwn(credentials, consoleKey))
    throw new UsageError('--console-key must be the ID of an --access-key');
  return { max: integer('--max-databases', max, 10_000, 1), consoleKey };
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
  const root = resolve(folder);
  return {
    folder,
    names: async () => {
      const entries = await readdir(root, { withFileTypes: true });
      return entries
        .filter((entry) => entry.isDirectory())
        .map(({ name }) => name)
        .filter(isBucketName)
        .sort();
    },
    find: (name) => {
      const directory = join(root, name);
      return isBucketName(name) && existsSync(directory) ? directory : undefined;
    },
  };
}

/** False for names that escape the folder, and for hidden folders. */
function isBucketName(name: string): boolean {
  return basename(name) === name && !name.startsWith('.');
}

function consoleFolder(given: string | undefined): string | undefined {
  if (given === 'none') return undefined;
  if (given !== undefined) {
    if (!existsSync(given)) throw new UsageError(`--console: directory not found: ${given}`);
    return given;
  }
  return bundledConsole();
}
