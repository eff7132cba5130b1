import type { Archive } from '../../../../database/archive/archive.js';
import type { Position } from '../../../../database/archive/types.js';
import type { Session } from '../../../../database/engine/session.js';
import type { Shipping } from '../../../../database/engine/shipping.js';
import { NEVER } from '../../../../database/jobs/job.js';
import type { ArchiveHost } from '../../../../database/options/options.js';
import { shippedArchive } from '../../../../deployments/archive/archive.js';
import { putRecord } from '../../../../hosts/durable-object/durable-object.js';
import { ROOT } from '../../shard-map.js';
import type { ObjectService, ServiceHost } from '../service.js';
import { INCARNATION_KEY, ROOT_KEY } from '../spread/begin.js';
import { encodeJson } from '../spread/peers.js';
import { poll, polled } from './calls.js';
import { checkRoot, progressOf } from './rollback-guard.js';
import { SectionGuard } from './section-guard.js';
import { inUploadSlot } from './upload-slots.js';

/** Each check of an unreachable root can delay an upload by its timeout. */
const ROOT_RETRY_MS = 30_000;

export class Uploads implements ObjectService, ArchiveHost {
  readonly shardOperations = {
    archiveIncarnation: polled(() => this.incarnation()),
    archiveUpload: polled((incarnation) => this.#upload(incarnation)),
    archiveCheckRestart: polled(() => this.withShipper((shipper) => shipper.checkRestart())),
    archiveProgress: async () => {
      const incarnation = await this.incarnation();
      return encodeJson(await this.host.loaded((session) => progressOf(session, incarnation)));
    },
  };
  readonly #guard: SectionGuard;
  #session: Session | undefined;
  /** A rollback resets the object, so one response for each instance suffices. */
  #rootCheckAt = 0;

  /** `afterUpload` also follows a failure: retention may make room in a full bucket. */
  constructor(
    private readonly host: ServiceHost,
    readonly afterUpload: () => void,
    readonly name: () => string | undefined,
  ) {
    this.#guard = new SectionGuard(host, () => this.#session?.persistence?.shipper);
  }

  get objectId(): string {
    return `${this.host.ctx.id}`;
  }

  admit(bytes: number, upload: () => Promise<void>): Promise<void> {
    return inUploadSlot(this.host.alarm.pauses, bytes, upload);
  }

  attach(session: Session): void {
    if (session.persistence?.shipper !== undefined) this.#session = session;
  }

  checkFlush(): void {
    this.#guard.check();
  }

  async beforeUpload(): Promise<void> {
    this.#guard.check();
    if (this.host.waker.now() < this.#rootCheckAt || this.host.isRoot()) return;
    const hasResponded = await checkRoot(this.host, await this.archive());
    this.#rootCheckAt = hasResponded ? NEVER : this.host.waker.now() + ROOT_RETRY_MS;
  }

  #upload(incarnation: string | undefined): Promise<Position> {
    const upload = () => this.withShipper((shipper) => shipper.flush({ restart: incarnation ?? false }));
    return this.host.instance().database.retryIfInterrupted(upload);
  }

  /** Resolves with the incarnation when no upload is in flight. The engine must be discarded afterwards. */
  async stop(): Promise<string | undefined> {
    const shipper = this.#session?.persistence?.shipper;
    await shipper?.stop();
    const shared = (await this.host.ctx.storage.get(INCARNATION_KEY).catch(() => {})) as string | undefined;
    return shipper?.forkedIncarnation ?? shared ?? shipper?.incarnation().catch(() => undefined);
  }

  reset(): void {
    this.#session = undefined;
  }

  /** Keeps the engine from being evicted as idle while `use` runs. It does not create a database. */
  async withShipper<Result>(use: (shipper: Shipping) => Promise<Result>): Promise<Result> {
    if (this.host.settings.archive === undefined) throw new TypeError('This requires the option archive in options()');
    if (this.host.isEmpty()) throw new Error('the database was deleted');
    return this.host.loaded((session) => {
      const result = use(session.persistence!.shipper!);
      return session.track(result).then(() => result);
    });
  }

  archive(): Promise<Archive> {
    return this.withShipper(async (shipper) => shippedArchive(shipper));
  }

  /** That of the root. Once shards share it, it must outlast a loss of the shipper's own state. */
  incarnation(): Promise<string> {
    return this.withShipper(async (shipper) => (await this.identity()).incarnation ?? shipper.incarnation());
  }

  async identity(): ReturnType<ArchiveHost['identity']> {
    const { host } = this;
    const { storage, id } = host.ctx;
    const identity = host.identity();
    if (identity === undefined) {
      if ((await storage.get(ROOT_KEY)) !== undefined) throw new Error('The shard has not begun yet');
      return { source: id.toString(), shard: ROOT };
    }
    let incarnation = (await storage.get(INCARNATION_KEY)) as string | undefined;
    const forked = this.#session?.persistence?.shipper?.forkedIncarnation;
    if (incarnation === undefined || incarnation !== (forked ?? incarnation)) {
      incarnation = await (forked !== undefined || identity.number === ROOT
        ? this.withShipper((shipper) => shipper.incarnation())
        : poll<string>(host, ROOT, 'archiveIncarnation'));
      if (!host.isEmpty()) await putRecord(storage, INCARNATION_KEY, incarnation);
    }
    return { source: identity.root, shard: identity.number, incarnation };
  }
}
