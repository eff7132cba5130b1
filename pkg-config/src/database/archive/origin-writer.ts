// Records the origin and the name of the incarnation that a root or a single owner uploads.

import { Queue } from '../../base/queue.js';
import { restoredTables } from '../engine/restore-state.js';
import type { Archive } from './archive.js';
import type { Backlog } from './backlog.js';
import { mapConcurrently } from './bucket.js';
import { asPredecessor, type History, isLegacyAncestor, listArchives, readHistories } from './histories.js';
import { createdAt } from './layout.js';
import { hasGrown, type Lineage, lineageOf, type Origin, type RestoredLineage } from './lineage.js';
import { recordName } from './names.js';
import { Notes } from './notes.js';
import type { Primary } from './primary.js';
import { isRestoring } from './server-state.js';
import { DAY_MS, inheritPeriod } from './shipping-state.js';
import type { ArchiveId } from './types.js';

const dayOf = (incarnation: string): number => Math.floor(createdAt(incarnation) / DAY_MS);

const lateCutOver = ({ source, incarnation }: ArchiveId, grown: string): string =>
  `the restored database "${source}" lacks what the incarnation ${grown} has uploaded since the restore, so both stay live. ` +
  `To keep the restored one, stop the other, and run 'snowglobe archive choose --incarnation ${incarnation} --archive URL'`;

export class OriginWriter {
  /** Uploads and checks both record. */
  readonly #turns = new Queue();

  constructor(
    private readonly primary: Primary,
    private readonly backlog: Backlog,
    private readonly nameOf: () => string | undefined,
  ) {}

  /** That of a restore that the origin lacks. */
  get #restored(): RestoredLineage | undefined {
    const lineage = this.primary.use(lineageOf);
    return lineage?.job === this.backlog.state.restoreJob ? undefined : lineage;
  }

  /** Until it is recorded, no commit may be uploaded: the bucket would show two live histories. */
  get isPending(): boolean {
    return this.backlog.state.origin === undefined || this.#restored !== undefined;
  }

  /** It also replaces what the bucket has lost. */
  record(archive: Archive, listed?: Notes): Promise<void> {
    return this.#turns.run(() => this.#record(archive, listed));
  }

  async #record(archive: Archive, listed: Notes | undefined): Promise<void> {
    const { backlog, primary } = this;
    const [{ state }, restored, name] = [backlog, this.#restored, this.nameOf()];
    const notes = listed ?? (await Notes.list(archive.bucket, archive.id));
    const stored = (await notes.read('origin'))?.header;
    const known = state.origin ?? stored;
    const origin = known === undefined || restored !== undefined ? await this.#derive(archive, known, restored) : known;
    if (stored === undefined || origin !== known) await notes.add('origin', origin);
    if (name !== undefined) await recordName(archive, notes, name, primary.database.encryption?.dataKey);
    if (origin === state.origin) return;
    state.origin = origin;
    state.restoreJob = restored?.job ?? state.restoreJob;
    // A disposable server may never be a day old, so the first start of each day prunes.
    if (origin.kind === 'continued' && dayOf(origin.parent!.incarnation) !== dayOf(state.incarnation)) state.pruneAt = 0;
    await backlog.save();
  }

  async #derive({ bucket, id }: Archive, known: Origin | undefined, restored: RestoredLineage | undefined): Promise<Origin> {
    const ids = (await listArchives(bucket, id.source)).filter(({ incarnation }) => incarnation !== id.incarnation);
    const given = restored && (known || !this.backlog.state.fork) ? restored : this.#newLineage;
    const named = given && [given.parent, ...given.predecessors];
    const needed = ids.filter(({ incarnation }) => named?.some((one) => one?.incarnation === incarnation) ?? true);
    const others = await readHistories(bucket, needed);
    const lineage = given ?? this.#lineage(id.incarnation, others);
    const source = others.find(({ incarnation }) => incarnation === lineage.parent?.incarnation);
    inheritPeriod(this.backlog.state, source?.last?.header.days);
    const predecessors = await mapConcurrently(lineage.predecessors, async (predecessor) => {
      const history = others.find(({ incarnation }) => incarnation === predecessor.incarnation);
      if (history === undefined) return [];
      const isParent = history.incarnation === lineage.parent?.incarnation;
      const current = () => history.extent();
      const extent = predecessor.extent ?? (isParent ? lineage.parentExtent : undefined) ?? (await current());
      if (lineage.kind !== 'restored' || !hasGrown(await current(), extent)) return [{ ...predecessor, extent }];
      if (history.ending === undefined) console.warn(`snowglobe: ${lateCutOver(id, history.incarnation)}`);
      // It has a life of its own, so it is no ancestor, and its ending is void.
      return [{ ...predecessor, extent, isAncestor: false }];
    });
    return {
      kind: lineage.kind,
      ...(lineage.parent && { parent: lineage.parent }),
      ...(lineage.start && { start: lineage.start }),
      ...(lineage.covers && { covers: lineage.covers }),
      predecessors: [...(known?.predecessors ?? []), ...predecessors.flat()],
      time: Math.max(createdAt(id.incarnation), restored?.time ?? 0),
      // Until its restore has finished, the empty start of a disposable server must not pass for a database.
      group: restored === undefined && this.primary.use(isRestoring) ? Number.MAX_SAFE_INTEGER : this.backlog.stored,
    };
  }

  /** Undefined unless the database has begun empty. */
  get #newLineage(): Lineage | undefined {
    const { fork, isNew } = this.backlog.state;
    // An earlier release may have restored it without the option.
    return isNew && !fork && !this.primary.use(restoredTables)?.length ? { kind: 'new', predecessors: [] } : undefined;
  }

  #lineage(own: string, others: readonly History[]): Lineage {
    const { fork } = this.backlog.state;
    if (fork !== undefined) {
      const isParent = ({ incarnation }: History): boolean => incarnation === fork.incarnation;
      const replaced = others.filter((other) => other.ending === undefined || isParent(other));
      return { kind: 'forked', parent: fork, predecessors: replaced.map((other) => asPredecessor(other, isParent(other))) };
    }
    const ancestors = others.filter((other) => isLegacyAncestor(other, own));
    return { kind: 'legacy', predecessors: ancestors.map((other) => asPredecessor(other, true)) };
  }
}
