// `static template` in a spread database. An upgrade sends messages, whose receivers may call the root, so it cannot be part of the load.
// It runs while the shard serves its peers, and the application's requests wait for it for a short time.
import { type Deferred, deferred } from '../../base/deferred.js';
import type { ReloadingBackend } from '../../durable-object/reloading-backend.js';
import type { Session } from '../../engine/session.js';
import type { StorageAdapter } from '../../storage/adapter.js';
import type { ClusterDescription } from '../../types/cluster.js';
import { NEVER } from '../alarm.js';
import { applyTemplate, digestOf, isApplied, isServerError, templateKey } from '../schema.js';
import { ROOT } from '../shard-map.js';
import { identityOf, type ShardIdentity } from './engine.js';
import { decodeJson, type Peers, within } from './peers.js';
import type { ShardObject } from './spread.js';

/** How long requests wait. A shard that is down, or a long backfill, must not stop the others. */
const GATE_MS = 5_000;
/** The wait before a retry. Alarms at this interval also keep the object alive during a backfill. */
const RETRY_MS = 30_000;

interface Upgrade {
  readonly storage: StorageAdapter;
  readonly mayServe: Deferred;
  isRunning: boolean;
  retryTime: number;
}

export class SpreadTemplate {
  readonly #object: ShardObject;
  readonly #peers: Peers;
  /** The upgrade that the loaded engine needs. */
  #upgrade: Upgrade | undefined;

  constructor(object: ShardObject, peers: Peers) {
    this.#object = object;
    this.#peers = peers;
  }

  /** Returns whether the load must leave the template to {@link start}. Only a database without tables cannot split meanwhile. */
  async prepare(session: Session, storage: StorageAdapter, mayApply: boolean, isChild: boolean): Promise<boolean> {
    const { template, settings } = this.#object;
    const identity = identityOf(session);
    this.#upgrade?.mayServe.resolve();
    this.#upgrade = undefined;
    if (template === undefined || (isChild && identity?.isActive !== true)) return true;
    if (await isApplied(storage, settings, template)) return true;
    const hasTables = () => (session.use((engine) => engine.describe()) as ClusterDescription).partitions.length > 0;
    if (mayApply && identity === undefined && !hasTables()) return false;
    this.#upgrade = { storage, mayServe: deferred(), isRunning: false, retryTime: 0 };
    return true;
  }

  /**
   * Holds the application's requests on an engine that was just loaded, until the upgrade has ended or has had its time.
   *
   * A request inside `blockConcurrencyWhile()` sees no timer and no RPC response that began outside it. So the upgrade does not begin before
   * the constructor has ended or has made a request, and each request sets a timer of its own.
   */
  start(session: Session, backend: ReloadingBackend): void {
    const upgrade = this.#upgrade;
    if (upgrade === undefined) return;
    let deadline: number | undefined;
    const onWait = (): void => {
      if (!this.#object.hasStarted() || upgrade !== this.#upgrade) return;
      deadline ??= Date.now() + GATE_MS;
      void within(deadline - Date.now(), upgrade.mayServe.promise, upgrade.mayServe.resolve);
      void this.run(session);
    };
    const opened = upgrade.mayServe.promise.then(() => {
      if (backend.gate?.opened === opened) backend.gate = undefined;
    });
    backend.gate = { opened, onWait };
    void this.#object.initialised.then(onWait);
  }

  get nextTime(): number {
    const upgrade = this.#upgrade;
    return upgrade === undefined ? NEVER : upgrade.isRunning ? Date.now() + RETRY_MS : upgrade.retryTime;
  }

  /** Runs the upgrade if it is due. It never rejects. */
  async run(session: Session): Promise<void> {
    const upgrade = this.#upgrade;
    if (upgrade === undefined || upgrade.isRunning || upgrade.retryTime > Date.now()) return;
    upgrade.isRunning = true;
    upgrade.retryTime = NEVER;
    let isRoot = true;
    try {
      const identity = identityOf(session);
      isRoot = (identity?.number ?? ROOT) === ROOT;
      const { alarm, settings, template } = this.#object;
      if (isRoot) alarm.require(this.nextTime);
      const { storage } = upgrade;
      await session.track(
        isRoot ? applyTemplate(session, storage, settings, template!, true) : this.#wakeRoot(identity!, storage),
      );
    } catch (error) {
      // An invalid template needs a deployment, and so a new load.
      if (!isRoot || !session.isOpen || isServerError(error)) upgrade.retryTime = Date.now() + RETRY_MS;
      if (session.isOpen) {
        console.error('snowglobe: the template could not be applied', error);
        this.#object.alarm.require(upgrade.retryTime);
      }
    }
    upgrade.isRunning = false;
    upgrade.mayServe.resolve();
  }

  /** Clients with a map may never call the root, which applies the template when it wakes. */
  async #wakeRoot(identity: ShardIdentity, storage: StorageAdapter): Promise<void> {
    const digest = await digestOf(this.#object.template!);
    const isSame = decodeJson<boolean>(await this.#peers.call(identity, ROOT, 'template', digest));
    if (!isSame) throw new Error('The root object has another template. A deployment may be in progress');
    await storage.put(templateKey(this.#object.settings), digest);
  }

  /** On the root: whether its template has this digest. It responds when its own requests stop waiting. */
  async confirm(digest: Uint8Array): Promise<boolean> {
    const { template } = this.#object;
    await this.#upgrade?.mayServe.promise;
    return template !== undefined && (await digestOf(template)).join() === digest.join();
  }
}
