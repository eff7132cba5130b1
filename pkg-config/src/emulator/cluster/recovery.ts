// `db.cluster.recovered()`: waits until every partition has a leader and three replicas with its data.

import type { ClusterDescription } from '../../base/types/cluster.js';
import type { Session } from '../../database/engine/session.js';

/** The timeout, in the database's time, is the longer of these two. */
const TIMEOUT_MS_MIN = 120_000;
const TIMEOUT_HEARTBEATS = 80;

/** A virtual clock advances as needed. */
export async function whenRecovered(session: Session, heartbeatMs = 0): Promise<void> {
  const timeoutMs = Math.max(TIMEOUT_MS_MIN, TIMEOUT_HEARTBEATS * heartbeatMs);
  const committed = new Map<number, number>();
  const start = session.inspect((engine) => engine.now());
  const standings = (): Float64Array => session.inspect((engine) => engine.standings());
  while (!haveRecovered(standings(), committed)) {
    const next = session.use((engine) => engine.nextDeadline());
    // Also true for NaN, which means that no event is scheduled.
    if (!(next - start <= timeoutMs)) throw notRecovered(session.describe(), timeoutMs);
    await session.sleepUntil(next);
  }
}

/** Whether each partition has a leader, and all its members have applied what was committed when it was first seen with one. */
function haveRecovered(standings: Float64Array, seen: Map<number, number>): boolean {
  let haveAll = true;
  for (let at = 0; at < standings.length; at += 3) {
    const [partition = 0, committed = 0, applied = 0] = standings.subarray(at, at + 3);
    if (!seen.has(partition) && !Number.isNaN(committed)) seen.set(partition, committed);
    // A comparison with NaN is false.
    haveAll &&= !Number.isNaN(committed) && applied >= (seen.get(partition) ?? 0);
  }
  return haveAll;
}

function notRecovered({ partitions }: ClusterDescription, timeoutMs: number): Error {
  const replicas = partitions.flatMap((partition) => partition.replicas);
  const down = replicas.filter(({ role }) => role === 'down').map(({ id }) => id);
  const cause = down.length > 0 ? `replicas that are down: ${down.join(', ')}` : 'a replica has not caught up';
  const minutes = Math.ceil(timeoutMs / 60_000);
  return new Error(
    `The cluster did not recover within ${minutes} minutes: ${cause}. Use restart(), resume() and heal() to clear all faults`,
  );
}
