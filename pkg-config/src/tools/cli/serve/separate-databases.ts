// `--separate-databases`: a database for each access key and region, opened by its first request. With `--data`, each has a directory
// of its own, which the other commands can open like any database.
import { createHash } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { OpenOptions } from 'snowglobe';
import type { AccessCheck } from '../../../database/client/http.js';
import type { ServerRequest } from '../../server/messages.js';
import type { Endpoint, Selection, ServedDatabase } from '../../server/routes.js';

export interface SeparateOptions {
  /** The limit counts stored databases too. They are served even if they exceed it. */
  readonly max: number;
  /** The access key of requests that name none, such as the console's. */
  readonly consoleKey: string | undefined;
}

interface Opened {
  readonly db: { close(): Promise<void> };
  readonly served: ServedDatabase;
}

/** Whose database a request is for. */
interface Owner {
  readonly key: string;
  /** Undefined for the server's default region. */
  readonly region?: string;
  /** The service that the request is signed for. */
  readonly service?: AccessCheck['service'];
}

const SUBDIRECTORY = 'databases';
const SIGNATURE = /Credential=([^/,]+)\/[^/,]*\/([^/,]+)\/(dynamodb|monitoring|application-autoscaling)?\//;

export class SeparateDatabases {
  /** The databases that have been opened. */
  readonly served: ServedDatabase[] = [];
  /** By {@link databaseName}. */
  readonly #opened = new Map<string, Promise<Opened>>();

  private constructor(
    private readonly limits: SeparateOptions,
    private readonly options: OpenOptions,
    private readonly directory: string | undefined,
    /** The default database, which has all access keys. */
    private readonly authenticator: Endpoint,
    private readonly openDatabase: (options: OpenOptions) => Promise<Opened>,
    /** The names of the databases that are stored or open. */
    private readonly names: Set<string>,
  ) {}

  static async open(
    limits: SeparateOptions,
    options: OpenOptions,
    directory: string | undefined,
    authenticator: Endpoint,
    openDatabase: (options: OpenOptions) => Promise<Opened>,
  ): Promise<SeparateDatabases> {
    const parent = directory === undefined ? undefined : resolve(directory, SUBDIRECTORY);
    const stored = parent === undefined ? [] : await readdir(parent).catch(() => []);
    const names = new Set(stored.filter((name) => /_[0-9a-f]{16}$/.test(name)));
    return new SeparateDatabases(limits, options, parent, authenticator, openDatabase, names);
  }

  async select(request: ServerRequest): Promise<Selection> {
    const { consoleKey } = this.limits;
    const claimed = ownerOf(request.headers['authorization'] ?? '');
    const owner = claimed ?? (consoleKey === undefined ? undefined : { key: consoleKey });
    if (owner === undefined) return undefined;
    const { key, region = this.options.region ?? '' }: Owner = owner;
    const name = databaseName(key, region);
    // Only an authenticated request may open a database. The default database rejects the others.
    if (!this.#opened.has(name) && claimed !== undefined && !(await this.#isAuthentic(request, claimed))) return undefined;
    if (!this.names.has(name) && this.names.size >= this.limits.max) {
      const message = `The limit of ${this.limits.max} separate databases is reached. Use an access key and region that have one, or raise --max-databases`;
      return { message };
    }
    return (await (this.#opened.get(name) ?? this.#open(name, key, region))).served;
  }

  async close(): Promise<void> {
    const results = await Promise.allSettled(this.#opened.values());
    await Promise.all(results.map((result) => result.status === 'fulfilled' && result.value.db.close()));
  }

  async #isAuthentic(request: ServerRequest, { key, service }: Owner): Promise<boolean> {
    const { credentials } = this.options;
    if (credentials === undefined) return true;
    return (
      Object.hasOwn(credentials, key) && (await this.authenticator.exchange({ ...request, check: { service } })).status === 200
    );
  }

  #open(name: string, key: string, region: string): Promise<Opened> {
    const options = { ...this.options };
    // A signature can name any region, and ARNs use it in any case.
    if (/^[a-z0-9-]{1,64}$/.test(region)) options.region = region;
    if (this.directory !== undefined) options.storage = { directory: join(this.directory, name) };
    // The database accepts no other key, whatever else an Authorization header contains.
    if (options.credentials !== undefined) options.credentials = { [key]: options.credentials[key]! };
    const opening = this.openDatabase(options);
    this.names.add(name);
    this.#opened.set(name, opening);
    opening.then(
      ({ served }) => this.served.push(served),
      // The next request tries again.
      () => this.#opened.delete(name),
    );
    return opening;
  }
}

/** The access key is in a signature, or is the user name of HTTP Basic authentication. */
function ownerOf(authorization: string): Owner | undefined {
  const [, key, region, service] = SIGNATURE.exec(authorization) ?? [];
  if (key !== undefined && region !== undefined) return { key, region, service: service as Owner['service'] };
  const [, encoded = ''] = /^Basic +(\S+)$/i.exec(authorization) ?? [];
  const [user = ''] = Buffer.from(encoded, 'base64').toString().split(':');
  return user === '' ? undefined : { key: user };
}

/**
 * A directory name that is valid on every file system, even one that ignores case. The hash identifies the database, and the rest is
 * for people. Stored databases are found by this name, so it must never change.
 */
export function databaseName(key: string, region: string): string {
  const readable = (text: string): string =>
    text
      .replace(/[^A-Za-z0-9]+/g, '-')
      .replace(/^-/, '')
      .slice(0, 40)
      .toLowerCase();
  const hash = createHash('sha256')
    .update(JSON.stringify([key, region]))
    .digest('hex');
  return `${readable(key)}_${readable(region)}_${hash.slice(0, 16)}`;
}
