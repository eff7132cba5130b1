import type { PartitionDescription } from '../../backend/cluster.js';
import { hasQuorum, lanesOf, zonesOf } from '../../data/partitions.js';
import { amount } from '../../data/words.js';
import type { Frame } from '../../state/history.js';

export interface Status {
  readonly tone: 'good' | 'warning' | 'bad' | 'plain';
  readonly text: string;
}

/** The most serious condition of the region. */
export function statusOf({ partitions, network }: Frame): Status {
  if (partitions.length === 0) return { tone: 'plain', text: 'No tables' };
  for (const [what, isLacking] of [
    ['leader', (partition) => partition.leader === null],
    ['quorum', (partition) => !hasQuorum(partition, network)],
  ] satisfies [string, (partition: PartitionDescription) => boolean][]) {
    const lanes = lanesOf(partitions).filter(({ partition }) => isLacking(partition));
    if (lanes.length === 1) return { tone: 'bad', text: `${lanes[0]?.title} has no ${what}` };
    if (lanes.length > 1) return { tone: 'bad', text: `${amount(lanes.length, 'partition')} have no ${what}` };
  }
  const replicas = partitions.flatMap((partition) => partition.replicas);
  const share = (role: string) => replicas.filter((replica) => replica.role === role).length;
  const all = amount(replicas.length, 'replica');
  if (share('down') > 0) return { tone: 'warning', text: `${share('down')} of ${all} down` };
  if (network.cuts.length > 0) return { tone: 'warning', text: 'Network partition' };
  if (share('log') > 0) return { tone: 'warning', text: `${share('log')} of ${all} recovering` };
  return { tone: 'good', text: 'All replicas healthy' };
}

/** Whether one zone has at least two leaders more than another. */
export function areLeadersUneven({ partitions }: Frame): boolean {
  const leaders = partitions.flatMap(({ replicas }) => replicas.filter(({ role }) => role === 'leader'));
  const counts = zonesOf(partitions).map((zone) => leaders.filter((leader) => leader.zone === zone).length);
  return Math.max(...counts) - Math.min(...counts) > 1;
}
