// Chooses the latest consistent cut up to a time. Clocks only give each shard an upper bound: the dependencies decide.

import { mapConcurrently } from './bucket.js';
import { revisionAt, timeAt } from './headers.js';
import type { Point, Timeline } from './timeline.js';
import { type Cut, type Gap, ROOT_SHARD } from './types.js';

/** A cut, and what was learned in choosing it. */
export interface Choice {
  readonly cut: Cut;
  /** By shard, in the order of the cut. */
  readonly points: ReadonlyMap<number, Point>;
  /** The time of its last commit. */
  readonly lastCommit: number;
  /** Set if a gap has kept it from reaching the time. */
  readonly gap: Gap | undefined;
}

/** The position of one shard, which only moves back. */
class Cursor {
  point: Point | undefined;
  /** -1 without a point. */
  revision = -1;
  gap: Gap | undefined;
  /** The time of the earliest batch that it has given up. */
  excludedSince = Number.POSITIVE_INFINITY;

  constructor(
    private readonly timeline: Timeline | undefined,
    private readonly floor: number,
  ) {}

  async seek(time: number): Promise<void> {
    const found = await this.timeline?.at(time, this.floor);
    const gap = found?.next?.followsGap ? found.next.gaps.at(-1) : undefined;
    if (gap !== undefined && gap.from <= time) this.gap = gap;
    this.#moveTo(found?.point);
  }

  get needs() {
    const { point } = this;
    return point?.header.needs.filter(([group]) => group <= point.group) ?? [];
  }

  /** Moves before a batch, or to the previous log value if that is nearer. */
  async exclude(group: number): Promise<void> {
    const { header, log } = this.point!;
    this.excludedSince = timeAt(header, Math.max(group, header.first));
    if (group > header.first) return this.#moveTo({ header, log, group: group - 1 });
    if (header.followsGap) {
      this.gap = header.gaps.at(-1)!;
      this.excludedSince = this.gap.from;
    }
    this.#moveTo(log > this.floor ? await this.timeline?.end(log - 1) : undefined);
  }

  #moveTo(point: Point | undefined): void {
    this.point = point;
    this.revision = point === undefined ? -1 : revisionAt(point.header, point.group);
  }
}

/** The first log value of a shard that is within the window. */
export const floorOf = (start: Cut | undefined, shard: number): number =>
  start?.positions.find((position) => position.shard === shard)?.log ?? 0;

/** `start` is the cut at the start of the window. Returns undefined if there is no cut between it and `time`. */
export async function chooseCut(
  timelineOf: (shard: number) => Timeline | undefined,
  start: Cut | undefined,
  time: number,
): Promise<Choice | undefined> {
  const cursors = new Map<number, Cursor>();
  const load = (shards: readonly number[]) =>
    mapConcurrently([...new Set(shards.filter((shard) => !cursors.has(shard)))], (shard) => {
      const cursor = new Cursor(timelineOf(shard), floorOf(start, shard));
      cursors.set(shard, cursor);
      return cursor.seek(time);
    });
  await load([ROOT_SHARD]);
  let members = new Set<number>();
  for (let hasMoved = true; hasMoved; ) {
    hasMoved = false;
    // A parent depends on its child from the commit of their split, so this reaches exactly the shards that own a range.
    members = new Set([ROOT_SHARD]);
    for (const member of members) {
      const cursor = cursors.get(member)!;
      await load(cursor.needs.map(([, shard]) => shard));
      const firstUnmet = () =>
        cursor.needs.find(([, shard, revision]) => (cursors.get(shard)?.revision ?? revision) < revision);
      for (let unmet = firstUnmet(); unmet !== undefined; unmet = firstUnmet()) {
        await cursor.exclude(unmet[0]);
        hasMoved = true;
      }
      for (const [, shard] of cursor.needs) if (cursors.has(shard)) members.add(shard);
    }
  }
  if (cursors.get(ROOT_SHARD)!.point === undefined) return undefined;
  const points = new Map([...members].sort((a, b) => a - b).map((shard) => [shard, cursors.get(shard)!.point!]));
  const lastCommit = Math.max(...[...points.values()].map(({ header, group }) => timeAt(header, group)));
  const cut = {
    time: Math.min(lastCommit, ...[...members].map((shard) => cursors.get(shard)!.excludedSince - 1)),
    positions: [...points].map(([shard, { log, group }]) => ({ shard, log, group })),
  };
  return { cut, points, lastCommit, gap: [...cursors.values()].find(({ gap }) => gap !== undefined)?.gap };
}
