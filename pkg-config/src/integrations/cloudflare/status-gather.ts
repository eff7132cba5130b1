// Gathers the status of a database from its objects. The caller asks each one itself, so that none depends on another.
import { SHARD_TIMEOUT_MS, unreachable, verdict, withTimeout } from '../../api/status/report.js';
import type { DatabaseStatus } from '../../api/status/types.js';
import { commonWindow } from '../../api/status/window.js';
import { retryDelay } from '../../base/retry-delay.js';
import type { Route } from '../../base/types/routing.js';
import { isRetryable, retryWaitMs } from './rpc-retries.js';
import { FIRST_HASH, lastHashBefore, ROOT, shardName } from './shard-map.js';

/** The operation of an object that has not split or is the root, and the same as a call between shards. */
export const STATUS = '#status';
export const STATUS_CALL = 'status';

/** Each call may load a database, and the objects of an isolate share its memory. */
const CONCURRENT_CALLS = 32;

const ACTION =
  "Check the object's logs and Cloudflare's status page. If its data is lost, restore the database from its archive";

/** The shards in a routing map, which may be stale. */
export interface KnownShards {
  readonly database: string;
  readonly routes: readonly Route[];
}

/** The response of one object: its status as if it were the whole database. */
export interface ObjectStatus extends DatabaseStatus {
  /** Set once the database has split. */
  readonly known?: KnownShards;
}

export interface StatusTransport {
  readonly rootName: string;
  /** `database` is undefined for the root. */
  ask(shard: number, database: string | undefined): Promise<ObjectStatus>;
  /** Replaces the map of a root that has sent none. */
  cached(): KnownShards | undefined;
}

async function withRetries<Result>(call: () => Promise<Result>): Promise<Result> {
  for (let retries = 0; ; retries += 1) {
    try {
      return await call();
    } catch (error) {
      // The first call after a reset fails.
      if (retries === 0) continue;
      const waitMs = isRetryable(error) ? retryWaitMs(retries, true) : undefined;
      if (waitMs === undefined) throw error;
      await retryDelay(waitMs);
    }
  }
}

export async function gatherStatus({ rootName, ask, cached }: StatusTransport): Promise<DatabaseStatus> {
  const statusOf = (shard: number, database?: string): Promise<ObjectStatus> => {
    const attempts = withRetries(() => ask(shard, database));
    return withTimeout(SHARD_TIMEOUT_MS, attempts).catch((error) => unreachable('', error, ACTION));
  };
  const { known, ...root } = await statusOf(ROOT);
  if (root.shards.length === 0) return root;
  const { database = '', routes = [] } = (root.shards[0]!.memory === undefined ? cached() : known) ?? {};
  const starts = new Map<string, number>([[FIRST_HASH, ROOT], ...routes]);
  const statuses = new Map<number, DatabaseStatus>([[ROOT, root]]);
  // Responses add routes, such as that of a child which the root has not learned yet.
  const unasked = () => [...starts.values()].find((shard) => !asked.has(shard));
  const asked = new Set([ROOT]);
  const work = async (): Promise<void> => {
    for (let shard = unasked(); shard !== undefined; shard = unasked()) {
      asked.add(shard);
      const { known, ...status } = await statusOf(shard, database);
      statuses.set(shard, status);
      for (const route of known?.routes ?? []) starts.set(...route);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_CALLS }, work));
  const sorted = [...starts].sort(([a], [b]) => (a < b ? -1 : 1));
  const parts = sorted.map(([from, number], at) => {
    const name = number === ROOT ? rootName : shardName(database, number);
    const { shards, problems } = statuses.get(number)!;
    return {
      shard: { ...shards[0]!, name, from, to: lastHashBefore(sorted[at + 1]?.[0]) },
      problems: problems.map((problem) => ({ ...problem, shard: name })),
    };
  });
  const { archive: own, ...rest } = root;
  const archive = commonWindow([...statuses.values()]);
  const problems = parts.flatMap((part) => part.problems);
  if (own?.incarnation && [...statuses.values()].some((status) => (status.archive ?? own).incarnation !== own.incarnation)) {
    const [message, action] = ['The shards upload to different incarnations', 'Call flushArchive({ restart: true })'];
    problems.push({ code: 'archiveFailing', severity: 'warning', shard: rootName, message, action });
  }
  return { ...rest, ...(archive && { archive }), ...verdict(problems), shards: parts.map(({ shard }) => shard) };
}
