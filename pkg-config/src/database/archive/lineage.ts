// Where an incarnation comes from, and how it ends. These are stored formats: see "Histories" in docs/internals/archive.md.

import type { Engine } from '../engine/engine.js';
import { namesOf, setNames } from '../engine/restore-state.js';
import type { ArchiveId } from './types.js';

const LINEAGE = '#lineage';

/** How far an incarnation has uploaded: the last log value by shard, and the last note of the kind `live`. */
export type Extent = Readonly<Record<string, number>>;

export const hasGrown = (now: Extent, before: Extent): boolean =>
  Object.entries(now).some(([name, last]) => last > (before[name] ?? -1));

/** Says that an incarnation has stopped being the database. It is void once that has grown beyond `extent`. */
export interface Ending {
  /** Only a replaced incarnation never expires. */
  readonly kind: 'replaced' | 'continued' | 'destroyed';
  readonly time: number;
  readonly extent: Extent;
  /** Set by an object's `destroy()`. An ID has only one object, so no ancestor can still be in use. */
  readonly withAncestors?: true;
}

/** The marker `destroyed`. That of an early release has only its time. */
export type Destruction = Pick<Ending, 'time'> & Partial<Pick<Ending, 'extent' | 'withAncestors'>>;

/** An incarnation that another one ends. */
export interface Predecessor {
  readonly incarnation: string;
  readonly kind: 'replaced' | 'continued';
  readonly isAncestor: boolean;
  /** A restore sets it. By default, it is read when the origin is recorded. */
  readonly extent?: Extent;
}

/** The data of an incarnation at the end of a log value. */
export interface StartingState {
  readonly incarnation: string;
  readonly log: number;
}

export interface Lineage {
  /** `legacy` is an incarnation of a release that recorded no origins. */
  readonly kind: 'new' | 'legacy' | 'forked' | 'restored' | 'continued';
  /** With the time of the last commit that both have. */
  readonly parent?: ArchiveId & { readonly time: number };
  /** That of the parent at the restore. Releases up to 0.8.0 store it in place of the extents of the predecessors. */
  readonly parentExtent?: Extent;
  readonly predecessors: readonly Predecessor[];
  /** Set by a restore of the latest state of a single shard. An unchanged parent passes on its own. */
  readonly start?: StartingState;
  /** The unchanged incarnations whose starting states it contains. This outlasts the ancestors that prove it. */
  readonly covers?: readonly string[];
}

/** A lineage in the bucket. */
export interface Origin extends Lineage {
  readonly predecessors: readonly Required<Predecessor>[];
  /** When it took their place, and its last commit batch by then. */
  readonly time: number;
  readonly group: number;
}

/** That of a restore is in the database, because its target may get the option `archive` only later. */
export interface RestoredLineage extends Lineage {
  readonly job: number;
  readonly time: number;
}

export function lineageOf(engine: Engine): RestoredLineage | undefined {
  const [json] = namesOf(engine, LINEAGE);
  return json === undefined ? undefined : JSON.parse(json);
}

export const setLineage = (engine: Engine, lineage: RestoredLineage): void =>
  setNames(engine, LINEAGE, [JSON.stringify(lineage)]);
