// `snowglobe serve`: serves a database over HTTP until SIGINT or SIGTERM.
import { setTimeout as sleep } from 'node:timers/promises';
import { DatabaseClosedError, type OpenOptions, Snowglobe } from 'snowglobe';
import { signedRegion } from '../../database/client/http.js';
import { tellLog } from '../../database/owner/storage-events.js';
import type { Endpoint, RouteOptions, ServedDatabase } from '../server/routes.js';
import { DelayedTables } from '../server/table-delays.js';
import { withServeFlags } from './archive/advice.js';
import { archiveStorage } from './archive/location.js';
import { Forks } from './forks/forks.js';
import { readKeys } from './keys.js';
import { serve } from './listener/server.js';
import { damageLog } from './serve/damage-log.js';
import { checkExposure } from './serve/exposure.js';
import { foreignDataWarnings } from './serve/foreign-data.js';
import { type Command, parseCommand } from './serve/options.js';
import { ServedSchema } from './serve/schema.js';
import { SeparateDatabases } from './serve/separate-databases.js';

/** Below the 30 seconds after which Kubernetes and ECS kill a container. */
const FLUSH_MS = 20_000;
const EXIT_MS = 500;

/** `args` include the word `serve`, which may follow its options. Returns without serving for --help and --version. */
export async function serveDatabase(args: string[]): Promise<'help' | 'version' | undefined> {
  const command = parseCommand(args);
  if (typeof command === 'string') return command;
  await checkExposure(command);
  if (command.directory !== undefined)
    for (const warning of await foreignDataWarnings(command.directory)) console.error(`snowglobe: ${warning}`);
  const databases = new Databases({ ...command, open: await openOptions(command) });
  try {
    await run(command, databases);
    await databases.flushArchive();
  } finally {
    await databases.close();
    // An abandoned upload to a bucket that hangs would keep the process alive for minutes.
    if (command.archive !== undefined) setTimeout(() => process.exit(), EXIT_MS).unref();
  }
  return undefined;
}

async function openOptions({ open, directory, keyFile, archive }: Command): Promise<OpenOptions> {
  if (directory === undefined) return open;
  const options = { ...open, ...(await readKeys({ 'key-file': keyFile })) };
  if (archive === undefined) return options;
  const { location, ...settings } = archive;
  return { ...options, archive: { ...settings, storage: await archiveStorage(location) } };
}

async function run(command: Command, databases: Databases): Promise<void> {
  const { endpoint, options } = await databases.open().catch((error) => Promise.reject(withServeFlags(error, command)));
  const server = await serve(endpoint, {
    ...options,
    port: command.port,
    host: command.host,
    forks: databases.forks,
    console: command.console,
    buckets: command.buckets,
    private: command.private,
    cors: command.cors,
  });
  const signalled = new Promise<void>((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => resolve());
  });
  const lines = [`listening on ${server.url}`];
  if (command.isStorageDefault)
    lines.push('The data is in memory and is lost when this process exits; use --data DIR to persist it.');
  if (server.openRoutes.length > 0) {
    lines.push(`With --no-private, these routes need no access key: ${server.openRoutes.join(', ')}`);
  }
  // In one write, so that a program that waits for the first line has the others too.
  console.log(lines.join('\n'));
  databases.startFaults();
  const closedBy = await Promise.race([signalled, databases.outdated]);
  // Requests that a shake has delayed would keep their connections open.
  await Promise.all([server.stop(), databases.forks?.close()]);
  if (closedBy) throw closedBy;
}

/** The databases that a command serves. */
class Databases {
  startFaults!: () => void;
  /** Of the default database, with --control. */
  forks: Forks | undefined;
  #archived: Snowglobe | undefined;
  readonly #command: Command;
  readonly #opened: { close(): Promise<void> }[] = [];

  /** Resolves when faults may be injected. */
  readonly #listening = new Promise<void>((resolve) => {
    this.startFaults = resolve;
  });

  /** Resolves if another process closes the database, or takes its lease. A server that stayed would fail every request. */
  outdated = new Promise<Error>(() => {});

  constructor(command: Command) {
    this.#command = command;
  }

  /** Returns the default database. Its `select` option leads to the others. */
  async open(): Promise<ServedDatabase> {
    const { open, regions, separate, directory } = this.#command;
    if (regions !== undefined) return this.#openRegions(regions);
    const { db, served } = await this.#openOne(open);
    this.#opened.push(db);
    this.outdated = new Promise((resolve) => {
      db.on('versionchange', ({ newVersion }) =>
        resolve(
          new Error(
            `the database ${newVersion === null ? 'was deleted' : `is being upgraded to version ${newVersion}`} by another process`,
          ),
        ),
      );
      if (this.#command.archive?.restoreIfEmpty)
        db.on('storage', (event) => (event.reason === 'taken' ? resolve(event.error!) : tellLog(event)));
    });
    if (open.archive) this.#archived = db;
    if (this.#command.restartsArchive)
      db.flushArchive({ restart: true }).catch(({ message }: Error) =>
        console.error(`snowglobe: --archive-restart: ${message}`),
      );
    this.#offerForks(db);
    if (separate === undefined) return served;
    const others = await SeparateDatabases.open(separate, open, directory, served.endpoint, (options) =>
      this.#openOne(options),
    );
    this.#opened.push(others);
    return withSelect(
      served,
      (request) => others.select(request),
      () => others.served,
    );
  }

  /** `close()` does not report a failed upload, but the exit code must: the directory may not outlive this process. */
  async flushArchive(): Promise<void> {
    if (this.#archived === undefined) return;
    const timeout = sleep(FLUSH_MS, undefined, { ref: false }).then(() =>
      Promise.reject(new Error(`the upload did not finish within ${FLUSH_MS / 1_000} seconds`)),
    );
    await Promise.race([this.#archived.flushArchive(), timeout]).catch(({ message }: Error) => {
      throw new Error(`the latest writes are only in ${this.#command.directory}, not in the archive: ${message}`);
    });
  }

  async close(): Promise<void> {
    await Promise.all(this.#opened.map((opened) => opened.close()));
  }

  async #openOne(options: OpenOptions): Promise<{ db: Snowglobe; served: ServedDatabase }> {
    const schema = await ServedSchema.read(this.#command, options);
    const db = await Snowglobe.open(schema.options);
    try {
      const served = await this.#served(db, options);
      await this.#start(db, schema);
      return { db, served };
    } catch (error) {
      await db.close();
      throw error;
    }
  }

  async #openRegions({ names, network }: NonNullable<Command['regions']>): Promise<ServedDatabase> {
    const { open } = this.#command;
    const regions = await Snowglobe.openRegions(names, open);
    this.#opened.push(regions);
    regions.setNetwork(network);
    const [first = '', ...rest] = names;
    const others = new Map<string | undefined, ServedDatabase>();
    for (const name of rest) others.set(name, await this.#served(regions.get(name), open));
    const served = await this.#served(regions.get(first), open);
    await this.#start(regions.get(first), await ServedSchema.read(this.#command, { ...open, region: first }));
    this.#offerForks(regions.get(first), rest);
    return withSelect(
      served,
      ({ headers }) => others.get(signedRegion(headers['authorization'])),
      () => [...others.values()],
    );
  }

  async #served(db: Snowglobe, { credentials, storage }: OpenOptions): Promise<ServedDatabase> {
    const { compact, control } = this.#command;
    if (compact) await db.compact();
    return {
      endpoint: this.#endpointOf(db),
      options: {
        control: control ? db.cluster : undefined,
        watch: db.cluster,
        metrics: db.metrics,
        status: () => db.status(),
        scaled: () => db,
        live: db,
        past: db,
        credentials,
        onInternalError: typeof storage === 'object' && 'directory' in storage ? damageLog(storage.directory) : undefined,
      },
    };
  }

  #endpointOf(db: Snowglobe): Endpoint {
    const { tableDelays, verbose } = this.#command;
    const endpoint = tableDelays === undefined ? db.httpEndpoint() : new DelayedTables(db.httpEndpoint(), tableDelays);
    return verbose ? logged(endpoint) : endpoint;
  }

  #offerForks(origin: Snowglobe, otherRegions: readonly string[] = []): void {
    const { control, maxForks, open } = this.#command;
    const endpointOf = (db: Snowglobe): Endpoint => this.#endpointOf(db);
    if (control) this.forks = new Forks({ origin, max: maxForks, cluster: open.cluster, otherRegions, endpointOf });
  }

  async #start(db: Snowglobe, schema: ServedSchema): Promise<void> {
    const { faults } = this.#command;
    await schema.apply(db);
    if (faults !== undefined) void this.#listening.then(() => injectFaults(db, faults));
  }
}

function withSelect(
  { endpoint, options }: ServedDatabase,
  select: RouteOptions['select'],
  others: RouteOptions['others'],
): ServedDatabase {
  return { endpoint, options: { ...options, select, others } };
}

/** Logs the operation and the status of each API request, but none of its data. */
function logged(endpoint: Endpoint): Endpoint {
  return {
    describe: () => endpoint.describe(),
    exchange: async (request) => {
      const response = await endpoint.exchange(request);
      const operation = /^\w+\.(\w+)$/.exec(request.headers['x-amz-target'] ?? '')?.[1];
      if (operation !== undefined && request.check === undefined)
        console.log(`${new Date().toISOString()} ${operation} ${response.status}`);
      return response;
    },
  };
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
