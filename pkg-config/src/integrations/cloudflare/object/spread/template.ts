// `static template` in a spread database. An upgrade sends messages, whose receivers may call the root, so it cannot be part of the load.
// It runs while the shard serves its peers, and the application's requests wait for its first attempt for a short time.

import { type Deferred, deferred } from '../../../../base/deferred.js';
import { elapsedMs } from '../../../../base/host-timers.js';
import type { ClusterDescription } from '../../../../base/types/cluster.js';
import type { Session } from '../../../../database/engine/session.js';
import type { ReloadingBackend } from '../../../../hosts/durable-object/reloading-backend.js';
import { ROOT } from '../../shard-map.js';
import { digestOf, type Schema } from '../schema.js';
import { TemplateUpgrade } from '../template-upgrade.js';
import { identityOf } from './engine.js';
import { decodeJson, type Peers, within } from './peers.js';
import type { ShardObject } from './spread.js';

/** How long requests wait. A shard that is down must not stop the others. */
const GATE_MS = 5_000;

/** Whether the root has the same template. A child of an earlier release takes `'upgrading'` for true. */
type Confirmation = boolean | 'upgrading';

export class SpreadTemplate {
  readonly #object: ShardObject;
  readonly #peers: Peers;
  /** The upgrade that the loaded engine needs. */
  #upgrade: TemplateUpgrade | undefined;
  /** Undefined in a child that was loaded before its activation. It has its parent's tables, so its requests need not wait. */
  #mayServe: Deferred | undefined;

  constructor(object: ShardObject, peers: Peers) {
    this.#object = object;
    this.#peers = peers;
  }

  /** Returns the upgrade, unless the load can apply the template. Only a database without tables cannot split meanwhile. */
  async prepare(
    session: Session,
    schema: Schema | undefined,
    mayApply: boolean,
    isChild: boolean,
  ): Promise<TemplateUpgrade | undefined> {
    const identity = identityOf(session);
    this.#mayServe?.resolve();
    this.#upgrade = this.#mayServe = undefined;
    const hasTables = () => (session.use((engine) => engine.describe()) as ClusterDescription).partitions.length > 0;
    if (schema === undefined || (mayApply && !isChild && identity === undefined && !hasTables())) return undefined;
    // The root's first attempt reports an invalid template.
    await schema.read().catch(() => {});
    if (!isChild || identity?.isActive === true) this.#mayServe = deferred();
    const askRoot = isChild ? (serving: Session) => this.#askRoot(serving, schema) : undefined;
    this.#upgrade = new TemplateUpgrade(schema, this.#object.waker, askRoot);
    return this.#upgrade;
  }

  /**
   * Holds the application's requests on an engine that was just loaded, until the first attempt has ended or has had its time.
   *
   * A request inside `blockConcurrencyWhile()` sees no timer and no RPC response that began outside it. So the upgrade does not begin before
   * the constructor has ended or has made a request, and each request sets a timer of its own.
   */
  start(session: Session, backend: ReloadingBackend): void {
    const [upgrade, mayServe] = [this.#upgrade, this.#mayServe];
    if (upgrade === undefined || mayServe === undefined) return;
    upgrade.attach(session);
    let deadline: number | undefined;
    const onWait = (): void => {
      if (!this.#object.hasStarted() || upgrade !== this.#upgrade) return;
      deadline ??= elapsedMs() + GATE_MS;
      void within(deadline - elapsedMs(), mayServe.promise, mayServe.resolve);
      void upgrade.run().then(mayServe.resolve);
    };
    const opened = mayServe.promise.then(() => {
      if (backend.gate?.opened === opened) backend.gate = undefined;
    });
    backend.gate = { opened, onWait };
    void this.#object.initialised.then(onWait);
  }

  /** Call it after each message to an active shard. A new child asks at once, so that its next wake does not need the root. */
  follow(session: Session): void {
    if (!session.isOpen) return;
    this.#upgrade?.attach(session);
    void this.#upgrade?.run();
  }

  /** Clients with a map may never call the root, which applies the template when it wakes. */
  async #askRoot(session: Session, schema: Schema): Promise<boolean> {
    const digest = await digestOf(this.#object.template()!);
    const confirmation = decodeJson<Confirmation>(await this.#peers.call(identityOf(session)!, ROOT, 'template', digest));
    if (confirmation === false) throw new Error('The root object has another template. A deployment may be in progress');
    if (confirmation === true) await schema.markApplied();
    return confirmation === true;
  }

  /** On the root. It responds when its own requests stop waiting. */
  async confirm(digest: Uint8Array): Promise<Confirmation> {
    const template = this.#object.template();
    await this.#mayServe?.promise;
    if (template === undefined || (await digestOf(template)).join() !== digest.join()) return false;
    return this.#upgrade?.isFinished === false ? 'upgrading' : true;
  }
}
