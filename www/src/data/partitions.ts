// How partitions and replicas are called, and in which order they stand.
import type { ClusterNetwork, PartitionDescription } from '../backend/cluster.js';

export interface Lane {
  readonly partition: PartitionDescription;
  /** `Movie 2`: the second partition of the table or index, by hashes; without a number if it is the only one. */
  readonly title: string;
  /** Whether a table begins here. */
  readonly isFirstOfTable: boolean;
}

const known = new WeakMap<readonly PartitionDescription[], readonly Lane[]>();

/** Partitions by table, the table itself before its indexes, in the order of their hashes. */
export function lanesOf(partitions: readonly PartitionDescription[]): readonly Lane[] {
  const before = known.get(partitions);
  if (before !== undefined) return before;
  const sorted = partitions.toSorted(
    (one, other) =>
      compare(one.table, other.table) ||
      compare(one.index ?? '', other.index ?? '') ||
      compare(one.hashRange[0], other.hashRange[0]),
  );
  const sizes = new Map<string, number>();
  for (const partition of sorted) sizes.set(groupOf(partition), (sizes.get(groupOf(partition)) ?? 0) + 1);
  const numbers = new Map<string, number>();
  const lanes = sorted.map((partition, at) => {
    const group = groupOf(partition);
    const number = (numbers.get(group) ?? 0) + 1;
    numbers.set(group, number);
    const name = partition.index ?? partition.table;
    return {
      partition,
      title: sizes.get(group) === 1 ? name : `${name} ${number}`,
      isFirstOfTable: at > 0 && sorted[at - 1]?.table !== partition.table,
    };
  });
  known.set(partitions, lanes);
  return lanes;
}

function groupOf({ table, index = '' }: PartitionDescription): string {
  return JSON.stringify([table, index]);
}

function compare(one: string, other: string): number {
  return one < other ? -1 : one > other ? 1 : 0;
}

/** Whether two replicas are up and reach each other. Without them, a partition commits no write, even if it still has a leader. */
export function hasQuorum({ replicas }: PartitionDescription, { cuts }: ClusterNetwork): boolean {
  const up = replicas.filter(({ role }) => role !== 'down').map(({ id }) => id);
  const isCut = (one: number, other: number) => cuts.some(({ from, to }) => from === one && to === other);
  return up.some((one) => up.some((other) => one !== other && !isCut(one, other) && !isCut(other, one)));
}

/** The zones of a region, by name. */
export function zonesOf(partitions: readonly PartitionDescription[]): readonly string[] {
  const zones = new Set(partitions.flatMap(({ replicas }) => replicas.map(({ zone }) => zone)));
  return zones.size === 0 ? ['a', 'b', 'c'] : [...zones].sort();
}

/** How many entries a replica's readers lack. */
export function behindOf({ replicas }: PartitionDescription, applied: number): number {
  return Math.max(...replicas.map(({ committed }) => committed)) - applied;
}

/** Which part of all hashes a partition has: two numbers from 0 to 1. */
export function shareOf({ hashRange: [first, last] }: PartitionDescription): readonly [number, number] {
  const part = (hash: string) => Number.parseInt(hash.slice(0, 8), 16) / 0x1_0000_0000;
  return [part(first), Math.min(1, part(last) + 1 / 0x1_0000_0000)];
}
