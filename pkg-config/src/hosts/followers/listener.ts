// The owner's socket. It listens from before the lock is taken until after it is released.
import type { Server, Socket } from 'node:net';
import { deferred } from '../../base/deferred.js';
import { backgroundTimeout, clearHostTimeout, deadlineTimer } from '../../base/host-timers.js';
import { isSocketFile, socketError } from './address.js';
import { checkAccess, checkKey, keyChangeError, type OwnerKey, type Tenure } from './handshake.js';
import { Link } from './link.js';

/** Beyond so many peers that have not proved their access, the oldest is dropped. */
const UNTRUSTED_MAX = 128;
const HANDSHAKE_MS = 10_000;
const OPENING_MS = 1_000;
/** The time in which running followers find a new owner, and the owner notices a closed one. */
const SETTLE_MS = 600;

export class Listener {
  readonly #servers: Server[] = [];
  readonly #untrusted = new Set<Link>();
  /** The peers that can write the directory. */
  readonly #peers = new Set<Link>();
  /** Pending while the database is loaded, or its key is changed. */
  #ready = deferred();
  #key: OwnerKey | undefined;

  constructor(
    readonly tenure: Tenure,
    private readonly onFollower: (link: Link) => void,
  ) {}

  /** @throws StorageError */
  async listen(path: string): Promise<void> {
    const server = this.tenure.host.net.createServer((socket) => void this.#accept(socket));
    await new Promise<void>((resolve, reject) => {
      // The handler also absorbs later errors of `accept`. Without `exclusive`, the primary of `node:cluster` would own the socket.
      server.on('error', reject).listen({ path, exclusive: true, writableAll: isSocketFile(path) }, resolve);
    }).catch((error) => Promise.reject(socketError(error)));
    server.unref();
    this.#servers.push(server);
  }

  /** Completes the handshakes from here on. */
  admit(key: OwnerKey | undefined): void {
    this.#key = key;
    this.#ready.resolve();
  }

  /** Changes the key while no follower can join. @throws StorageError `busy` if there is one */
  async whileAlone(change: () => Promise<void>): Promise<void> {
    await new Promise<void>((resolve) => deadlineTimer(resolve, SETTLE_MS));
    await this.#ready.promise;
    if (this.#peers.size > 0) throw keyChangeError();
    const ready = deferred();
    this.#ready = ready;
    await change().finally(ready.resolve);
  }

  get hasFollowers(): boolean {
    return this.#peers.size > 0;
  }

  async #accept(socket: Socket): Promise<void> {
    const link = new Link(socket, true);
    for (const oldest of this.#untrusted) {
      if (this.#untrusted.size < UNTRUSTED_MAX) break;
      this.#untrusted.delete(oldest);
      oldest.destroy();
    }
    this.#untrusted.add(link);
    let timer: ReturnType<typeof backgroundTimeout> | undefined;
    const schedule = (work: () => void, ms: number): void => {
      clearHostTimeout(timer);
      timer = backgroundTimeout(work, ms);
    };
    const keepWaiting = (): void => {
      link.send({ kind: 'opening' });
      schedule(keepWaiting, OPENING_MS);
    };
    try {
      schedule(() => link.destroy(), HANDSHAKE_MS);
      const context = await checkAccess(link, this.tenure).finally(() => this.#untrusted.delete(link));
      this.#peers.add(link);
      void link.closed.then(() => this.#peers.delete(link));
      keepWaiting();
      await Promise.race([this.#ready.promise, link.closed]);
      schedule(() => link.destroy(), HANDSHAKE_MS);
      await checkKey(link, context, this.#key);
      this.onFollower(link);
    } catch {
      link.destroy();
    } finally {
      clearHostTimeout(timer);
    }
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const link of this.#untrusted) link.destroy();
    for (const link of this.#peers) link.end();
  }
}
