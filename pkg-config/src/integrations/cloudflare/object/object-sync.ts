// Runs the sync server in an object whose class has `syncOptions()`. See docs/internals/durable-objects.md.

import { Snowglobe } from '../../../api/snowglobe.js';
import { expect, isRecord } from '../../../base/checks.js';
import { delay } from '../../../base/host-timers.js';
import type { Attributes } from '../../../base/types/document.js';
import type { Feed } from '../../../base/types/feed.js';
import type { ChangeRecord } from '../../../base/types/streams.js';
import type { Settings } from '../../../database/options/options.js';
import type { TableDefinition } from '../../../database/template/definition.js';
import { Meter, Share, SMALL_REQUEST_BYTES } from '../../../hosts/durable-object/in-flight.js';
import { RequestError, unauthorized } from '../../sync/server/errors.js';
import { KEYS_ONLY } from '../../sync/server/follower.js';
import { createServer, type InternalServer } from '../../sync/server/server.js';
import type { StoreOperation } from '../../sync/server/store.js';
import { syncTable } from '../../sync/server/tables.js';
import type { SyncServerOptions, SyncUser } from '../../sync/server/types.js';
import { HintSockets } from './hint-sockets.js';
import { DELETED } from './live-sockets.js';
import { MergedTemplate, readTemplate } from './schema.js';
import type { ServiceHost } from './service.js';
import { foreignSocketRejection } from './socket-origin.js';

/** The options of `createSyncServer()`, without `db`. */
export interface SyncOptions<User extends SyncUser = SyncUser & Attributes>
  extends Omit<SyncServerOptions<User>, 'db' | 'template'> {
  /** The CreateTable requests of the only tables that clients can reach. */
  template: SyncServerOptions['template'];
}

interface SyncHost extends ServiceHost {
  readonly template: string | object | undefined;
  readonly isSpread: boolean;
  /** The streams, once a running attempt to apply the template has ended. */
  feeds(): Promise<readonly Feed[]>;
}

const nameOf = ({ create }: TableDefinition): string => String(create.TableName);
const errorResponse = ({ status, name, message }: RequestError) => Response.json({ error: { name, message } }, { status });

const BODY_BYTES_MAX = 4 * 2 ** 20;
const POLL_MS = 20;
const bodyMeter = /* @__PURE__ */ new Meter();

/**
 * Leaves a large body unread while the isolate has too many: each takes several times its size, and all replicas push after an outage.
 * A slow upload soon stops counting, because its share is never updated.
 */
async function withRoomFor(bytes: number, respond: () => Promise<Response>): Promise<Response> {
  if (!(bytes > SMALL_REQUEST_BYTES)) return respond();
  const share = new Share();
  while (bodyMeter.total(share) >= BODY_BYTES_MAX) await delay(POLL_MS);
  bodyMeter.add(share, bytes);
  return respond().finally(() => bodyMeter.add(share, -bytes));
}

export class ObjectSync {
  readonly server: InternalServer;
  readonly sockets: HintSockets;
  /** It replaces `static template`. */
  readonly template: MergedTemplate;
  readonly tables: readonly string[];
  readonly #addedStreams = new Set<string>();
  readonly #host: SyncHost;

  /** @throws Error if the options or a template are invalid */
  static async create(host: SyncHost, settings: Settings, options: SyncOptions): Promise<ObjectSync> {
    expect(isRecord(options), 'The type of the result of syncOptions()', typeof options, 'an object');
    if ('db' in options) throw new TypeError("syncOptions() cannot return db: the server uses the object's database");
    const { template } = options;
    const wanted = 'an array of CreateTable requests, for the tables that clients may reach';
    expect(Array.isArray(template), 'The template of syncOptions()', template, wanted);
    const own = host.template === undefined ? [] : await readTemplate(settings, host.template);
    const sync = new ObjectSync(host, options, own, await readTemplate(settings, template));
    Object.assign(settings, { syncedTables: sync.tables });
    return sync;
  }

  private constructor(host: SyncHost, options: SyncOptions, own: TableDefinition[], synced: TableDefinition[]) {
    this.#host = host;
    this.tables = synced.map(nameOf).filter((name) => name !== syncTable.TableName);
    const state = { create: syncTable, expiry: undefined, recovery: undefined };
    const merged = new Map<string, TableDefinition>([state, ...synced, ...own].map((table) => [nameOf(table), table]));
    for (const name of this.tables) {
      const table = merged.get(name)!;
      if (table.create.StreamSpecification !== undefined) continue;
      merged.set(name, { ...table, create: { ...table.create, StreamSpecification: KEYS_ONLY } });
      this.#addedStreams.add(name);
    }
    this.template = new MergedTemplate([host.template, options.template], [...merged.values()]);

    const forward = (name: StoreOperation) => async (input: never) => {
      // Work that began before `destroy()` must not create the database again.
      if (host.isEmpty()) throw new RequestError(503, DELETED.name, DELETED.message!);
      return (host.instance().db as Record<StoreOperation, (input: never) => PromiseLike<unknown>>)[name](input);
    };
    const db = {
      listStreams: forward('listStreams'),
      query: forward('query'),
      scan: forward('scan'),
      transactGetItems: forward('transactGetItems'),
      transactWriteItems: forward('transactWriteItems'),
    };
    const template = this.tables.map((name) => merged.get(name)!.create);
    const openScratch = () => Snowglobe.open({ storage: 'memory' });
    this.server = createServer({ ...options, db, template }, { openScratch, isSnowglobe: true });
    this.sockets = new HintSockets(host.ctx, this.server);
  }

  /** Whether a record is from a stream that exists only for sync. The application's handler may depend on images. */
  owns({ dynamodb }: ChangeRecord, { table }: Feed): boolean {
    return dynamodb?.StreamViewType === 'KEYS_ONLY' && this.#addedStreams.has(table);
  }

  async accept(request: Request, user: SyncUser | null | undefined): Promise<Response> {
    // The value may be a credential, or a promise that was not awaited.
    if (user) expect(typeof user.id === 'string', 'The type of user.id', typeof user.id, 'a string');
    if (request.headers.get('Upgrade')?.toLowerCase() === 'websocket') return this.#upgrade(request, user);
    if (!user) return this.server.fetch(request, user);
    try {
      await this.#checkStreams();
    } catch (error) {
      console.error('snowglobe: sync is unavailable', error);
      return errorResponse(new RequestError(503, 'ServiceUnavailable', 'The database is not ready; its log has the cause'));
    }
    return withRoomFor(Number(request.headers.get('Content-Length')), () => this.server.fetch(request, user));
  }

  #upgrade(request: Request, user: SyncUser | null | undefined): Response {
    if (!user) return errorResponse(unauthorized());
    const rejection = foreignSocketRejection(request);
    if (rejection !== undefined) return rejection;
    // Other shards log changes too, and a replica with a socket would rarely poll.
    if (this.#host.isSpread)
      return errorResponse(new RequestError(501, 'UnknownOperationException', 'A spread database sends no hints'));
    return this.sockets.accept(user);
  }

  /** A replica that loaded a table before its stream began would never get the direct writes in between. */
  async #checkStreams(): Promise<void> {
    const feeds = (await this.#host.feeds()).filter(({ isRecording, kinesis }) => isRecording && kinesis === undefined);
    const missing = this.tables.find((name) => !feeds.some(({ table }) => table === name));
    if (missing !== undefined) throw new Error(`The table ${missing} does not exist, or has no stream`);
  }
}
