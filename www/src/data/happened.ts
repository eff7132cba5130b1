// What happened in the region, in words. The same in several partitions at once is one happening.
import type { ClusterEvent, PartitionDescription } from '../backend/cluster.js';
import { lanesOf } from './partitions.js';
import { amount } from './words.js';

export type Tone = 'bad' | 'good' | 'lamp' | 'plain';

export interface Happening {
  readonly at: number;
  readonly tone: Tone;
  readonly text: string;
}

/** Several events that are told as one. */
interface Group {
  readonly kind: string;
  readonly events: ClusterEvent[];
}

/** The events of one fault come within this time. */
const TOGETHER_MS = 1_500;

const TONES: Readonly<Record<string, Tone>> = {
  replicaDown: 'bad',
  unavailable: 'bad',
  cut: 'bad',
  leaderLost: 'lamp',
  election: 'lamp',
  split: 'lamp',
  replicaReplaced: 'lamp',
  replicaUp: 'good',
  available: 'good',
  caughtUp: 'good',
  healed: 'good',
  recovered: 'good',
  tableCreated: 'plain',
  tableDeleted: 'plain',
  indexFilled: 'plain',
};

/** True for an event that a person is told of by itself, and not only counted. */
export function isTold({ event }: ClusterEvent): boolean {
  return event in TONES;
}

export function toneOf({ event }: ClusterEvent): Tone {
  return TONES[event] ?? 'plain';
}

/** The last happenings, the newest first. `partitionsAt` answers what there was at a moment. */
export function happenings(
  events: readonly ClusterEvent[],
  partitionsAt: (at: number) => readonly PartitionDescription[],
  most = 40,
): readonly Happening[] {
  const groups: Group[] = [];
  const whole = completed(events);
  for (const event of whole) {
    if (!isTold(event)) continue;
    const kind = [event.event, event.reason, event.event.startsWith('replica') ? event.zone : ''].join();
    const group = groups.findLast(
      (one) => one.kind === kind && event.at - (one.events[0]?.at ?? 0) < TOGETHER_MS && hasPartition(event),
    );
    if (group === undefined) groups.push({ kind, events: [event] });
    else group.events.push(event);
  }
  const lost = lostLeaders(whole);
  return groups
    .slice(-most)
    .reverse()
    .map((group) => told(group.events, lost, partitionsAt));
}

/** The region does not tell where a replica was that has been replaced since. Its successor has taken the same place. */
function completed(events: readonly ClusterEvent[]): readonly ClusterEvent[] {
  const successors = new Map(events.filter(({ replaced }) => replaced !== undefined).map((event) => [event.replaced, event]));
  return events.map((event) => {
    const successor = event.partition === undefined && event.id !== undefined ? successors.get(event.id) : undefined;
    if (successor === undefined) return event;
    const { partition, table, index, zone } = successor;
    return { ...event, ...(index !== undefined && { index }), partition, table, zone } as ClusterEvent;
  });
}

/** The events in which a leader went down. The next election names the former leader, which is not known otherwise if the page was opened later. */
function lostLeaders(events: readonly ClusterEvent[]): ReadonlySet<ClusterEvent> {
  const lost = new Set<ClusterEvent>();
  const formers = new Map<number | undefined, number | undefined>();
  for (const event of events.toReversed()) {
    if (event.event === 'election') formers.set(event.partition, event.former);
    else if (event.event === 'replicaDown' && formers.get(event.partition) === event.id) lost.add(event);
  }
  return lost;
}

function hasPartition({ partition }: ClusterEvent): boolean {
  return partition !== undefined;
}

function told(
  events: readonly ClusterEvent[],
  lost: ReadonlySet<ClusterEvent>,
  partitionsAt: (at: number) => readonly PartitionDescription[],
): Happening {
  const [first] = events as [ClusterEvent];
  const partitions = partitionsAt(first.at);
  const titles = new Map(lanesOf(partitions).map(({ partition, title }) => [partition.id, title]));
  const names = [
    ...new Set(
      events.map((event) => titles.get(event.partition ?? -1) ?? event.index ?? event.table ?? 'the transaction ledger'),
    ),
  ];
  return { at: first.at, tone: toneOf(first), text: sentence(events, first, listed(names), partitions, lost.has(first)) };
}

/** `Movie`, `Movie and Order`, `Movie, ByGenre and Order`, `Movie, ByGenre and 3 more`. */
function listed(names: readonly string[]): string {
  if (names.length === 1) return String(names[0]);
  const rest = names.length === 3 ? names[2] : `${names.length - 2} more`;
  return names.length === 2 ? names.join(' and ') : `${names.slice(0, 2).join(', ')} and ${rest}`;
}

function sentence(
  events: readonly ClusterEvent[],
  first: ClusterEvent,
  where: string,
  partitions: readonly PartitionDescription[],
  isLost: boolean,
): string {
  const { zone = '?' } = first;
  const leads = isLost || partitions.some(({ leader }) => leader === first.id);
  const replica = `${leads && events.length === 1 ? 'The leader' : 'A replica'} of ${where} in zone ${zone}`;
  switch (first.event) {
    case 'replicaDown':
      if (first.reason === 'zone') return `Zone ${zone} is down`;
      if (events.length > 1) return `The replicas of ${where} in zone ${zone} are ${first.reason ?? 'down'}`;
      return first.reason === 'corrupt' ? `${replica} has a corrupt disk` : `${replica} is ${first.reason ?? 'down'}`;
    case 'replicaUp':
      return `Replica restarted: ${where}, zone ${zone}`;
    case 'caughtUp':
      return `Replica caught up: ${where}, zone ${zone}${missed(events)}`;
    case 'leaderLost':
      return `Leader timed out: election started for ${where}`;
    case 'election':
      return elected(events, where, partitions);
    case 'unavailable':
      return `Quorum lost: ${where} cannot accept writes`;
    case 'available':
      return `Quorum restored: ${where}`;
    case 'replicaReplaced':
      return `Replica replaced: ${where}`;
    case 'recovered':
      return `Recovered: ${where}`;
    case 'split':
      return `Partition split: ${where} (${REASONS[first.reason ?? ''] ?? first.reason})`;
    case 'cut':
      return first.between === undefined
        ? 'A link is cut'
        : `${linkOf(first.between, partitions)} is cut${first.oneWay ? ', one way' : ''}`;
    case 'healed':
      return first.between === undefined ? 'All links are restored' : `${linkOf(first.between, partitions)} is restored`;
    case 'tableCreated':
      return `Table created: ${first.table}`;
    case 'tableDeleted':
      return `Table deleted: ${first.table}`;
    default:
      return `Backfill complete: ${first.index} of ${first.table}`;
  }
}

const REASONS: Readonly<Record<string, string>> = {
  asked: 'on request',
  size: 'size limit',
  reads: 'read throughput',
  writes: 'write throughput',
  warmThroughput: 'warm throughput',
};

function missed(events: readonly ClusterEvent[]): string {
  const entries = events.reduce((sum, event) => sum + (event.missed ?? 0), 0);
  return entries === 0 ? '' : ` (${amount(entries, 'missed write')})`;
}

/** A link between zones, or what is left of one that parts a single replica from others. */
function linkOf(ends: NonNullable<ClusterEvent['between']>, partitions: readonly PartitionDescription[]): string {
  const [some, others] = ends.map((targets) => targets.map((target) => endOf(target, partitions)));
  const [one, other] = [some, others].map((names = []) => (names.length > 2 ? 'all others' : names.join(' and ')));
  return `The link between ${one} and ${other}`;
}

function endOf(target: string | number, partitions: readonly PartitionDescription[]): string {
  if (typeof target === 'string') return `zone ${target}`;
  const lane = lanesOf(partitions).find(({ partition }) => partition.replicas.some(({ id }) => id === target));
  const zone = lane?.partition.replicas.find(({ id }) => id === target)?.zone;
  return lane === undefined ? `replica ${target}` : `${lane.title} in zone ${zone}`;
}

/** Who leads, how long nobody did, and what that cost. */
function elected(events: readonly ClusterEvent[], where: string, partitions: readonly PartitionDescription[]): string {
  const zones = events.map(
    ({ leader }) => partitions.flatMap(({ replicas }) => replicas).find(({ id }) => id === leader)?.zone,
  );
  const [zone] = zones;
  const isOneZone = zone !== undefined && zones.every((one) => one === zone);
  const took = Math.max(...events.map(({ tookMs = 0 }) => tookMs));
  // Only a handover takes no time: an election waits for the former leader's lease.
  const verb = took === 0 ? 'moved' : 'elected';
  const who = isOneZone ? `Leader ${verb}: ${where}, zone ${zone}` : `Leaders ${verb}: ${where}`;
  if (took < 100) return who;
  const waited = events.reduce((sum, event) => sum + (event.waited ?? 0), 0);
  const cost = waited > 0 ? `; ${amount(waited, 'request')} waited, none lost` : '';
  return `${who}. ${(took / 1000).toFixed(1)} s without writes${cost}`;
}
