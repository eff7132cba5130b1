// Drives the replication between regions: carries their batches, lets them coordinate their tables, and reports what they have stored. The
// engines make the decisions: see docs/internals/cluster.md.

import { hostMicrotask } from '../../base/host-timers.js';
import type { Engine, ReplicationBatch } from '../../database/engine/engine.js';
import type { Session } from '../../database/engine/session.js';
import type { JointClock } from './joint-clock.js';
import type { RegionNetwork } from './region-network.js';
import { StorageProgress } from './storage-progress.js';

/** What replication needs of a region. */
export interface Participant {
  readonly name: string;
  readonly session: Session;
}

interface Site extends Participant {
  readonly storage: StorageProgress;
}

/** How often a region checks whether received rows are applied. */
const SETTLE_MS = 50;
/** Versions are forgotten after so many delivered rows. */
const FORGET_ROWS = 256;
/** A change of a table needs a few saves in each region. Concurrent changes must not keep its caller waiting for ever. */
const SAVES_MAX = 20;
/** A response waits so long for a deleted replica's last writes. An unavailable partition delays only the deletion. */
const HANDOVER_MS_MAX = 1000;
const HANDOVER_POLL_MS = 5;

export class Replication {
  readonly #sites: readonly Site[];
  readonly #clock: JointClock;
  readonly #network: RegionNetwork;
  /** Regions that are about to send what they have changed. */
  readonly #due = new Set<Site>();
  /** Regions that have received rows which are not applied yet. */
  readonly #settling = new Set<Site>();
  /** Counts the runs of {@link #coordinate}. */
  #coordinations = 0;
  /** Rows that were delivered since versions were last forgotten. */
  #delivered = 0;
  /** Cached, because a response asks for it in the middle of an engine call. */
  #isApplyingHandover = false;
  lostWrites = 0;

  constructor(participants: readonly Participant[], clock: JointClock, network: RegionNetwork) {
    this.#clock = clock;
    this.#network = network;
    this.#sites = participants.map(({ name, session }) => {
      const site: Site = {
        name,
        session,
        storage: new StorageProgress(session.persistence, (mark) => this.#stored(site, mark)),
      };
      return site;
    });
    const first = this.#sites[0]!;
    for (const site of this.#sites) {
      if (site !== first) site.session.use((engine) => first.session.use((other) => engine.joinRegion(other)));
      site.session.onChange(() => this.#replicateSoon(site), false);
      this.#delayTableChanges(site.session);
    }
  }

  /** Has all regions look for something to send. */
  wake(): void {
    for (const site of this.#sites) this.#replicateSoon(site);
  }

  /** Sends at once what the regions are about to send. */
  flush(): void {
    for (const site of this.#due) if (!site.session.busy) this.#replicate(site);
  }

  /** Resolves when all regions have stored what the others have written, except those that are cut off or whose storage fails. */
  async replicated(): Promise<void> {
    do {
      await undefined;
      for (const site of this.#sites) this.#replicate(site);
      await this.#network.quiet();
      await this.#settled();
      if (this.#sites[0]!.session.persistence !== undefined) await this.coordinated();
    } while (!this.#network.isQuiet || this.#due.size > 0 || this.#settling.size > 0);
  }

  /** Resolves when the present state of all regions is stored, and they have done what follows from it without time passing. */
  async coordinated(): Promise<void> {
    // The first save of a region may have begun before the present state.
    for (let saves = 0, quiet = 0; quiet < 2 && saves < SAVES_MAX; saves += 1) {
      const before = this.#coordinations;
      for (const site of this.#sites) this.#replicate(site);
      await Promise.all(this.#sites.map(({ storage }) => storage.pending));
      quiet = before === this.#coordinations ? quiet + 1 : 0;
    }
  }

  /** The response to a change of a table waits until the other regions have followed it, so that the next request finds it there. */
  #delayTableChanges(session: Session): void {
    let version = session.engine.catalogVersion();
    session.afterWrite = () => {
      const before = version;
      version = session.engine.catalogVersion();
      if (version === before) return undefined;
      if (session.persistence === undefined) return this.#isApplyingHandover ? this.#handedOver() : undefined;
      // The engine may be in the middle of a call.
      return Promise.resolve().then(async () => {
        await this.coordinated();
        if (this.#isApplyingHandover) await this.#handedOver();
      });
    };
  }

  /** Resolves when the last writes of deleted replicas are applied and stored, which takes time under latency within a region. */
  async #handedOver(): Promise<void> {
    for (let waitedMs = 0; this.#isApplyingHandover && waitedMs < HANDOVER_MS_MAX; waitedMs += HANDOVER_POLL_MS) {
      await new Promise<void>((resolve) => this.#clock.meet({}, this.#clock.now() + HANDOVER_POLL_MS, true, resolve));
      for (const site of this.#sites) this.#replicate(site);
      this.#checkHandovers();
      // The deletion that follows can begin the handover to a third region.
      if (!this.#isApplyingHandover) await this.coordinated();
    }
  }

  #checkHandovers(): void {
    this.#isApplyingHandover = this.#sites.some(
      (site) => site.session.isOpen && site.session.use((engine) => engine.isApplyingHandover()),
    );
  }

  #replicateSoon(site: Site): void {
    if (this.#due.has(site)) return;
    this.#due.add(site);
    hostMicrotask(() => {
      if (this.#due.has(site)) this.#replicate(site);
    });
    // An appointment for now: a virtual clock that is moved before the microtask runs keeps it first.
    this.#clock.meet(site.session, this.#clock.now(), false, () => this.#replicate(site));
  }

  #change({ session }: Site, call: (engine: Engine) => void): void {
    if (session.isOpen) this.#clock.inBackground(() => session.change(call));
  }

  /** Sends and stores what a region has changed. */
  #replicate(site: Site): void {
    this.#clock.cancel(site.session);
    if (site.session.isOpen && !site.session.busy) {
      // What the region itself changes below is sent in this turn. So `#replicateSoon` is not to ask for another one.
      this.#due.add(site);
      this.#settle(site);
      if (site.session.use((engine) => engine.needsCoordination())) this.#coordinate();
      for (const other of this.#sites) if (other !== site) this.#send(site, other);
      site.storage.save(() => site.session.use((engine) => engine.storageMark()));
    }
    if (!site.session.isOpen) this.#settling.delete(site);
    this.#holdClock(site);
    this.#due.delete(site);
  }

  #send(from: Site, to: Site): void {
    for (;;) {
      const batch = from.session.use((engine) => engine.takeBatch(to.name));
      if (batch === undefined) return;
      this.#network.send(from.name, to.name, batch.oldest, () => this.#deliver(from, to, batch));
    }
  }

  #deliver(from: Site, to: Site, batch: ReplicationBatch): void {
    this.#change(to, (engine) => {
      this.lostWrites += engine.receiveBatch(this.#clock.now(), batch);
      if (from.session.isOpen) from.session.use((sender) => sender.noteArrival(this.#clock.now(), to.name, batch));
    });
    this.#delivered += batch.rows;
    batch.free();
    if (this.#delivered >= FORGET_ROWS) this.#forget();
  }

  /** A save has ended: with the mark that is stored, or without one. */
  #stored(site: Site, mark: number | undefined): void {
    if (mark !== undefined && site.session.isOpen) {
      site.session.use((engine) => engine.noteStored(mark));
      this.#replicate(site);
    } else this.#holdClock(site);
  }

  #holdClock(site: Site): void {
    const isSaving = site.storage.pending !== undefined && site.session.isOpen;
    this.#clock.hold(site, isSaving && site.session.use((engine) => engine.isStorageAwaited()));
  }

  /** Lets each open region do what its global tables need of each other one, until nothing changes any more. */
  #coordinate(): void {
    this.#coordinations += 1;
    const open = (): Site[] => this.#sites.filter(({ session }) => session.isOpen);
    let retryAt: number;
    do {
      retryAt = Number.POSITIVE_INFINITY;
      for (const local of open()) {
        for (const remote of open().filter((site) => site !== local)) {
          this.#change(local, (one) =>
            this.#change(remote, (other) => {
              retryAt = Math.min(retryAt, one.coordinate(this.#clock.now(), other) ?? retryAt);
            }),
          );
        }
      }
    } while (open().filter((site) => site.session.use((engine) => engine.needsCoordination())).length > 0);
    this.#checkHandovers();
    if (Number.isFinite(retryAt)) this.#clock.meet(this, retryAt, false, () => this.#coordinate());
    else this.#clock.cancel(this);
  }

  /** Has a region apply what it has received. */
  #settle(site: Site): void {
    this.#settling.delete(site);
    this.#change(site, (engine) => {
      if (engine.settleGlobal(this.#clock.now())) this.#settling.add(site);
    });
    if (this.#settling.has(site)) this.#clock.meet(site, this.#clock.now() + SETTLE_MS, false, () => this.#replicate(site));
  }

  /** Resolves when all regions have applied what they have received. */
  async #settled(): Promise<void> {
    await undefined;
    while (this.#settling.size > 0) {
      const [site] = this.#settling;
      await new Promise<void>((resolve) => this.#clock.meet({}, this.#clock.now() + SETTLE_MS, true, resolve));
      this.#replicate(site!);
    }
  }

  /** Lets the regions forget the versions that all have stored. A region that is closed needs them when it is opened again. */
  #forget(): void {
    this.#delivered = 0;
    if (!this.#sites.every(({ session }) => session.isOpen)) return;
    const backlogs = this.#sites.map((site) => site.session.use((engine) => engine.backlog()));
    const horizon = Math.min(this.#network.oldest, ...backlogs);
    for (const site of this.#sites) site.session.use((engine) => engine.forgetVersions(horizon));
  }
}
