// Sends the hints of offline sync on hibernating WebSockets. Each hint is authorized when it is sent, so grants and revocations apply at once.
import { timeUntil } from '../../../base/clock.js';
import { elapsedMs } from '../../../base/host-timers.js';
import { pausesOf } from '../../../hosts/durable-object/pauses.js';
import { HINT, SUBSCRIPTIONS_MAX } from '../../sync/protocol.js';
import type { InternalServer } from '../../sync/server/server.js';
import type { Partition } from '../../sync/server/tables.js';
import type { SyncUser } from '../../sync/server/types.js';
import { type HibernatingSocket, type ObjectState, runtime } from '../platform.js';
import { hashOf, upgradeResponse } from './live-sockets.js';

const TAG = 'snowglobe:sync';
/** The login, and the claims in `user`, can expire. So an older socket has to reconnect. */
const LIFETIME_MS = 15 * 60_000;
/** A socket pauses for the rest of the period after so many hints. A lone push and its echo stay below it, and so set no timer. */
const BURST = { hints: 3, ms: 200 };
const CLOSE = { deleted: 1001, invalid: 1008, failed: 1011, expired: 1012 };

interface Attachment {
  readonly user: SyncUser;
  readonly expiry: number;
  /** Hashes of the watched partitions, padded with zeros: their keys may not fit in 16 KB. A collision only causes a needless hint. */
  readonly watched: Int32Array;
}

interface Watcher extends Attachment {
  /** The changed partitions that await authorization, by hash. */
  readonly changed: Map<number, Partition>;
  isDraining: boolean;
  burst?: { readonly end: number; hints: number };
}

const partitionHash = (id: string): number => hashOf(id)[0] || 1;

export class HintSockets {
  readonly #watchers = new WeakMap<HibernatingSocket, Watcher>();

  constructor(
    private readonly ctx: ObjectState,
    private readonly server: InternalServer,
  ) {
    server.onCommit((partitions) => this.#notify(partitions));
  }

  accept(user: SyncUser): Response {
    const { 0: client, 1: socket } = new runtime.WebSocketPair();
    try {
      socket.serializeAttachment({ user, expiry: Date.now() + LIFETIME_MS, watched: new Int32Array(SUBSCRIPTIONS_MAX) });
    } catch (cause) {
      throw new TypeError('For a WebSocket, the user of acceptSync() must be plain data of at most 15 KB', { cause });
    }
    this.ctx.acceptWebSocket(socket, [TAG]);
    return upgradeResponse(client);
  }

  /** Handles a WatchRequest. Returns false if the socket is of another kind. */
  receive(socket: HibernatingSocket, message: unknown): boolean {
    if (!this.ctx.getTags(socket).includes(TAG)) return false;
    const { user, expiry, watched } = this.#watcher(socket);
    try {
      watched.fill(0).set(this.server.readWatch(message as string, user).map(partitionHash));
      socket.serializeAttachment({ user, expiry, watched } satisfies Attachment);
      this.#send(socket);
    } catch {
      this.#close(socket, CLOSE.invalid);
    }
    return true;
  }

  closeAll(): void {
    for (const socket of this.ctx.getWebSockets(TAG)) this.#close(socket, CLOSE.deleted);
  }

  #watcher(socket: HibernatingSocket): Watcher {
    if (!this.#watchers.has(socket))
      this.#watchers.set(socket, {
        ...(socket.deserializeAttachment() as Attachment),
        changed: new Map(),
        isDraining: false,
      });
    return this.#watchers.get(socket)!;
  }

  #notify(partitions: readonly Partition[]): void {
    const hashed = partitions.map((partition) => [partitionHash(partition.id), partition] as const);
    for (const socket of this.ctx.getWebSockets(TAG)) {
      const watcher = this.#watcher(socket);
      for (const [hash, partition] of hashed) if (watcher.watched.includes(hash)) watcher.changed.set(hash, partition);
      if (watcher.changed.size > 0 && !watcher.isDraining) void this.#drain(socket, watcher);
    }
  }

  async #drain(socket: HibernatingSocket, watcher: Watcher): Promise<void> {
    const { user, changed } = watcher;
    watcher.isDraining = true;
    for (const [hash, partition] of changed) {
      changed.delete(hash);
      // If the rule throws, closing the socket would reveal the change. The next pull reports the error.
      if (!(await this.server.mayRead(user, partition).catch(() => false))) continue;
      // The client pulls all of its partitions.
      changed.clear();
      this.#send(socket);
      const now = elapsedMs();
      if (watcher.burst === undefined || watcher.burst.end <= now) watcher.burst = { end: now + BURST.ms, hints: 0 };
      if (++watcher.burst.hints >= BURST.hints)
        await pausesOf(this.ctx.storage).delay(Math.min(watcher.burst.end - now, BURST.ms));
    }
    watcher.isDraining = false;
  }

  #send(socket: HibernatingSocket): void {
    try {
      if (timeUntil(this.#watcher(socket).expiry, LIFETIME_MS) > 0) socket.send(HINT);
      else this.#close(socket, CLOSE.expired);
    } catch {
      // The client has gone.
      this.#close(socket, CLOSE.failed);
    }
  }

  #close(socket: HibernatingSocket, code: number): void {
    // The host may list a socket for a while after it was closed.
    const { watched, changed } = this.#watcher(socket);
    watched.fill(0);
    changed.clear();
    try {
      socket.close(code);
    } catch {
      // It is closed already.
    }
  }
}
