// The archive of a `SnowglobeObject`, for all its shards: `flushArchive()`, and its part in `destroy()`.

import { expect, isRecord, rejectUnknown } from '../../../../base/checks.js';
import { StorageError } from '../../../../base/storage-error.js';
import type { Archive } from '../../../../database/archive/archive.js';
import type { Cut } from '../../../../database/archive/types.js';
import { FLUSH_ARCHIVE, RESTART_ARCHIVE } from '../../protocol.js';
import { ROOT } from '../../shard-map.js';
import type { ObjectService, ServiceHost } from '../service.js';
import { encodeJson, NO_BYTES } from '../spread/peers.js';
import { poll } from './calls.js';
import { Disposal } from './disposal.js';
import { flushAll, uploadAll } from './flush.js';
import { Upkeep } from './upkeep.js';
import { Uploads } from './uploads.js';

/** The options of `destroy()`. */
export interface DestroyOptions {
  /** With `'delete'`, the archive and its backups are erased too. By default, they are retained for the archive's `days`. */
  readonly archive?: 'retain' | 'delete';
}

/** A later attempt may succeed. Damage, a conflict or a lost shard must not prevent a deletion. */
const isTransient = (error: unknown): boolean =>
  error instanceof StorageError && ['failed', 'full', 'denied'].includes(error.reason);

export class ObjectArchive {
  readonly uploads: Uploads;
  readonly disposal: Disposal;
  readonly services: readonly ObjectService[];

  constructor(private readonly host: ServiceHost) {
    this.uploads = new Uploads(
      host,
      () => upkeep.afterUpload(),
      (): string | undefined => upkeep.name,
    );
    this.disposal = new Disposal(host, this.uploads);
    const upkeep = new Upkeep(host, this.uploads);
    const operations = {
      [FLUSH_ARCHIVE]: () => this.flush().then(() => NO_BYTES),
      [RESTART_ARCHIVE]: () => this.flush(true).then(() => NO_BYTES),
    };
    this.services = [this.uploads, upkeep, { operations }];
  }

  /** That of the current incarnation. Like a request, it creates the database. @throws TypeError without the option */
  async archive(): Promise<Archive> {
    await this.host.loaded(() => {});
    return this.uploads.archive();
  }

  /** Returns a restorable cut with all writes acknowledged before the call. It works in any shard. */
  flush(restart = false): Promise<Cut> {
    return restart ? this.#flush(true) : this.host.instance().database.retryIfInterrupted(() => this.#flush(false));
  }

  async #flush(restart: boolean): Promise<Cut> {
    await this.archive();
    this.uploads.checkFlush();
    if (restart) {
      // One shard that cannot follow would leave both incarnations incomplete.
      for (const shard of await this.host.shardNumbers()) await poll(this.host, shard, 'archiveCheckRestart');
      await poll(this.host, ROOT, 'archiveRestart');
    }
    await poll(this.host, ROOT, 'archiveStart');
    const archive = await this.archive();
    return archive.accept(await flushAll(this.host, archive), Number.POSITIVE_INFINITY);
  }

  /** Whether a `destroy()` with these options erases the archive. @throws TypeError */
  deletes(options: DestroyOptions = {}): boolean {
    expect(isRecord(options), 'options', options, "an object such as { archive: 'delete' }");
    rejectUnknown('option', options, ['archive']);
    const { archive = 'retain' } = options;
    expect(archive === 'retain' || archive === 'delete', 'archive', archive, "'retain' or 'delete'");
    if (archive === 'delete' && this.host.settings.archive === undefined) {
      throw new TypeError("destroy({ archive: 'delete' }) requires the option archive, which names the bucket");
    }
    return archive === 'delete';
  }

  /** Runs the root's deletion of the database. `hasBegun` says that it no longer serves. */
  async destroy(deletes: boolean, hasBegun: boolean, deleteDatabase: () => Promise<unknown>): Promise<void> {
    const { host, disposal } = this;
    if (host.settings.archive === undefined || !host.isRoot()) return void (await deleteDatabase());
    if (!deletes && !hasBegun) {
      await disposal.finish();
      if (!host.isEmpty()) await this.#uploadRest();
    }
    if (deletes || !hasBegun) await disposal.choose(deletes);
    await deleteDatabase();
    await disposal.finish().catch((cause) => {
      throw new Error(`The database is deleted. The alarm completes the update of its archive: ${cause.message}`, { cause });
    });
  }

  async #uploadRest(): Promise<void> {
    const warn = (error: unknown) =>
      console.warn('snowglobe: the archive of a destroyed database may lack its last writes', error);
    const shards = await this.host.shardNumbers().catch(warn);
    const { errors } = await uploadAll(this.host, shards ?? [ROOT]);
    const cause = errors.find(isTransient) as Error | undefined;
    if (cause !== undefined) {
      const advice = "Retry, or pass { archive: 'delete' }";
      throw new Error(`The database was not deleted, because its last upload has failed: ${cause.message}. ${advice}`, {
        cause,
      });
    }
    if (errors.length > 0) warn(errors[0]);
  }

  /** Runs the erasure of this object. `discard` frees the engine, and then calls its argument. */
  async erase(discard: (remove: () => Promise<unknown>) => Promise<void>, deleteAll: () => Promise<unknown>): Promise<void> {
    const { host } = this;
    if (host.settings.archive === undefined) return discard(deleteAll);
    const identity = host.identity();
    const incarnation = await this.uploads.stop();
    if (host.isRoot()) return discard(() => this.disposal.begin(incarnation, deleteAll));
    await discard(deleteAll);
    // If this is lost, the next run of retention finds the child.
    if (identity?.isActive === false) host.callShard(ROOT, 'archiveAbandoned', encodeJson(identity.number)).catch(() => {});
  }
}
