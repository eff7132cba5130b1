// Makes sync replicas reload after a restore, unless the source was closed cleanly. Their cursors detect lost log entries, but not direct
// writes that the log never had.

import { deadlineTimer } from '../../../base/host-timers.js';
import { SYNC_TABLE, streamRecordKey } from '../../../base/sync-table.js';
import type { GetItemOutput, ScanOutput } from '../../../base/types/api.js';
import { type Feed, positionOf } from '../../../base/types/feed.js';
import { serverState, setServerState } from '../../../database/archive/server-state.js';
import type { Shipper } from '../../../database/archive/shipper.js';
import { jsonCaller } from '../../../database/client/caller.js';
import type { Engine } from '../../../database/engine/engine.js';
import { namesOf } from '../../../database/engine/restore-state.js';
import type { Session } from '../../../database/engine/session.js';
import { sleep } from '../../../database/streams/waits.js';

const THROTTLED = ['ThrottlingException', 'ProvisionedThroughputExceededException', 'RequestLimitExceeded'];
const RETRY_MS = 200;
const REOPEN_UPLOAD_MS = 1_000;

/** With repeats. Unlike ListTables, it is synchronous, and works during a restore. */
export const tableNames = (engine: Engine): string[] =>
  (engine.describe() as { partitions: { table: string }[] }).partitions.map(({ table }) => table);

const hasSyncTable = (engine: Engine): boolean => tableNames(engine).includes(SYNC_TABLE);

/** Its calls outlast throttling. */
function callerOf(session: Session, common: object) {
  const caller = jsonCaller(session);
  return async <Output>(operation: string, input: object): Promise<Output> => {
    for (; ; await sleep(session, RETRY_MS)) {
      try {
        return await caller.call(caller.operation(operation), { ...common, ...input });
      } catch (error) {
        if (!THROTTLED.includes((error as Error).name)) throw error;
      }
    }
  };
}

/** Gives the head of each change log a new token, to which no cursor leads. See docs/internals/sync.md. */
export async function invalidateCursors(session: Session): Promise<void> {
  if (!session.use(hasSyncTable)) return;
  const call = callerOf(session, { TableName: SYNC_TABLE, ExpressionAttributeNames: { '#token': 'token' } });
  const heads = {
    FilterExpression: 'sk = :head AND attribute_exists(#token)',
    ProjectionExpression: 'pk, sk',
    ExpressionAttributeValues: { ':head': { N: '-1' } },
    ConsistentRead: true,
  };
  // With a shared token, the cursor of one partition would open the log of another.
  const update = () => ({
    UpdateExpression: 'SET #token = :token',
    ExpressionAttributeValues: { ':token': { S: crypto.randomUUID() } },
  });
  let page: ScanOutput | undefined;
  do {
    page = await call<ScanOutput>('Scan', { ...heads, ExclusiveStartKey: page?.LastEvaluatedKey });
    await Promise.all(page.Items!.map((Key) => call('UpdateItem', { ...update(), Key })));
  } while (page.LastEvaluatedKey !== undefined);
}

/** After the restore of a clean close, the logs lack nothing. So they continue with the new streams, and the sync server keeps its cursors. */
export async function continueLogs(session: Session): Promise<void> {
  if (!session.use(hasSyncTable)) return;
  const call = callerOf(session, {});
  for (const { table, arn, kinesis, isRecording } of session.feeds()) {
    const { TableName, Key } = streamRecordKey(table);
    if (
      kinesis !== undefined ||
      !isRecording ||
      !(await call<GetItemOutput>('GetItem', { TableName, Key, ConsistentRead: true })).Item
    )
      continue;
    await call('PutItem', { TableName, Item: { ...Key, label: { S: arn.split('/').pop() } } });
  }
}

/** A stream that has ended may have a successor that the logs do not follow yet. The progress of a consumer other than a named subscription is unknown. */
function areStreamsHandled(engine: Engine): boolean {
  const isEmpty = ({ shards }: Feed) =>
    shards.every(({ oldest, newest }) => newest && positionOf(newest) === positionOf(oldest));
  const isTracked = (feed: Feed) =>
    (feed.isRecording || feed.kinesis !== undefined) &&
    !feed.isBehind &&
    (isEmpty(feed) || namesOf(engine, feed.kinesis ?? feed.table).length > 0);
  return (engine.feeds() as Feed[]).every(isTracked) && engine.oldestUnhandled()?.length === 0;
}

/** For a drained session. The mark names its own commit batch, so any later commit voids it. */
export async function markCleanClose(session: Session): Promise<void> {
  if (session.hasFailed || session.isStorageFailing) return;
  const { engine, persistence } = session;
  if (!hasSyncTable(engine) || serverState(engine) !== undefined) return;
  await persistence!.save();
  if (areStreamsHandled(engine)) setServerState(engine, `closed ${(persistence!.shipper as Shipper).storedBatch + 1}`);
}

/** While the archive ends with that mark, a cursor that this database issues must not be valid there. */
export async function revokeCleanClose(session: Session): Promise<void> {
  session.change((engine) => setServerState(engine, 'reopened'));
  await session.flush();
  const shipper = session.persistence!.shipper!;
  await new Promise<void>((resolve) => {
    const cancel = deadlineTimer(resolve, REOPEN_UPLOAD_MS);
    void Promise.allSettled([shipper.flush()]).then(cancel).then(resolve);
  });
  // The check that ends a flush may still be running.
  const { unshippedSince, isStopped } = shipper.status();
  if (unshippedSince !== undefined || isStopped) await invalidateCursors(session);
  session.change(setServerState);
}
