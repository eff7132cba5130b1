// The object's side of `status()`: the common checks, and those of a shard.

import { type Report, seconds } from '../../../api/status/report.js';
import { inspect } from '../../../api/status/status.js';
import type { DatabaseStatus } from '../../../api/status/types.js';
import type { Session } from '../../../database/engine/session.js';
import type { ShardHealth } from '../../../database/engine/shard.js';
import { deliveringSince } from '../../../database/streams/streams.js';
import { ROOT } from '../shard-map.js';
import { gatherStatus, type KnownShards, type ObjectStatus, STATUS, STATUS_CALL } from '../status-gather.js';
import type { ObjectService, ServiceHost } from './service.js';
import { identityOf } from './spread/engine.js';
import { decodeJson, encodeJson, NO_BYTES } from './spread/peers.js';
import { sqliteBytes } from './stored-bytes.js';

/** Locks and index changes normally last for a few calls between shards. */
const LAG_MS = 60_000;
const SPLIT_STAGE_MS = 60 * 60_000;
const CHECK_OTHERS = 'Resolve the problems of the other shards. It then completes by itself';

export function statusService(host: ServiceHost): ObjectService {
  const respond = async () => encodeJson(await objectStatus(host));
  return { operations: { [STATUS]: respond }, shardOperations: { [STATUS_CALL]: respond } };
}

/** `this.db.status()`. An object does not know the name of the root, so that has its id. */
export function statusFromObject(host: ServiceHost): Promise<DatabaseStatus> {
  return gatherStatus({
    rootName: host.identity()?.root ?? host.ctx.id.toString(),
    cached() {
      const { session } = host.instance().database.backend;
      return session?.isOpen ? knownShards(session) : undefined;
    },
    ask: (shard) => host.callShard(shard, STATUS_CALL, NO_BYTES).then(decodeJson<ObjectStatus>),
  });
}

const healthOf = (session: Session): ShardHealth | undefined => session.use((engine) => engine.shardHealth());

function knownShards(session: Session): KnownShards | undefined {
  const identity = identityOf(session);
  return identity && { database: identity.database, routes: healthOf(session)!.routes };
}

async function objectStatus(host: ServiceHost): Promise<ObjectStatus> {
  // A load would create a database.
  if (host.isEmpty()) return { state: 'ok', problems: [], shards: [] };
  return host.loaded(async (session) => {
    const { database, db, migration } = host.instance();
    const [health, identity, now] = [healthOf(session), identityOf(session), session.monotonicTime()];
    const isChild = (identity?.number ?? ROOT) !== ROOT;
    const source = { opened: database, settings: host.settings, deliveringSince: deliveringSince(db.streams), isChild };
    const report = await inspect({ ...source, template: host.templateGuard.tables, syncStream: host.syncStream() }, session);
    report.shard.storedBytes = sqliteBytes(host.ctx.storage) ?? report.shard.storedBytes!;
    migration?.addProblems(report, session);
    if (!isChild) host.templateGuard.addProblems(report, session);
    if (health !== undefined) checkShard(report, health, now);
    if (identity === undefined) return report.status;
    // Every shard knows its right neighbour, which suffices to find them all.
    const { routes } = health!;
    const next = routes.findIndex(([, shard]) => shard === identity.number) + 1;
    return {
      ...report.status,
      known: { database: identity.database, routes: isChild ? routes.slice(next, next + 1) : routes },
    };
  });
}

function checkShard(report: Report, health: ShardHealth, now: number): void {
  const ageOf = (since: number | null): number => Math.max(now - (since ?? now), 0);
  const [lock, indexChange, stageMs] = [ageOf(health.lockSince), ageOf(health.indexChangeSince), ageOf(health.splitSince)];
  const { split, rollback, conflict, isDestroying } = health;
  Object.assign(report.oldestMs, { lock, indexChange });
  if (split !== null) report.shard.split = split;
  if (rollback !== null)
    report.add('critical', 'rolledBack', rollback, "Undo the object's restore, or restore the database from its archive");
  if (isDestroying) report.add('warning', 'destroying', 'The database is being destroyed', CHECK_OTHERS);
  if (lock >= LAG_MS) report.add('warning', 'oldLock', `A transaction has locked items for ${seconds(lock)}`, CHECK_OTHERS);
  if (indexChange >= LAG_MS) report.add('warning', 'indexLag', `A GSI is ${seconds(indexChange)} behind`, CHECK_OTHERS);
  if (conflict !== null) report.add('warning', 'splitStalled', conflict, 'Stop using that feature');
  if (stageMs >= SPLIT_STAGE_MS) {
    const action = 'Check the logs of this object and of the new shard';
    report.add('warning', 'splitStalled', `A split has been ${split} for ${seconds(stageMs)}`, action);
  }
}
