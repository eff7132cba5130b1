// Detects a target's features with reads that change nothing and consume no capacity.
import { type Backend, type Document, isRefusal } from './backend.js';
import { type Features, NO_FEATURES } from './features.js';

const MISSING_TABLE = 'snowglobe-console-probe.missing';
/** Errors that only a known operation returns. */
const KNOWN = ['ResourceNotFoundException', 'ThrottlingException', 'LimitExceededException'];

/** @throws the error of ListTables, unless the target reports its health */
export async function probeFeatures(target: Pick<Backend, 'call' | 'status'>): Promise<Features> {
  const reporting = target.status().then(
    ({ shards }) => shards,
    () => undefined,
  );
  const found = await probeOperations(target).catch(async (error: unknown) => {
    if ((await reporting) === undefined) throw error;
    // A Snowglobe database in an outage, which the Health view explains.
    return { streams: true, backups: true, partiql: true, vectorIndexes: true, ttl: true, tags: true };
  });
  const shards = await reporting;
  // A spread database without an archive lists backups, but cannot create any.
  const needsArchive = shards !== undefined && shards.length > 1 && !shards.some(({ archive }) => archive);
  return { ...NO_FEATURES, ...found, status: shards !== undefined, backups: found.backups && !needsArchive };
}

async function probeOperations(target: Pick<Backend, 'call'>) {
  const supports = (operation: string, input: Document, ...accepted: string[]) =>
    target.call(operation, input).then(
      () => true,
      (error: unknown) => isRefusal(error, ...KNOWN, ...accepted),
    );
  const { TableNames } = await target.call('ListTables', { Limit: 1 });
  if (!Array.isArray(TableNames)) throw new Error('The response to ListTables is not that of a DynamoDB endpoint');
  const [TableName = MISSING_TABLE] = TableNames as string[];
  const described = await target.call('DescribeTable', { TableName }).catch(() => undefined);
  const ResourceArn = (described?.['Table'] as Document | undefined)?.['TableArn'];
  const search = { TableName: MISSING_TABLE, IndexName: 'missing', SearchVector: [{ N: '1' }], TopK: 1 };
  // A policy that denies an operation on one table may allow it on others.
  const denied = 'AccessDeniedException';
  const [streams, backups, partiql, vectorIndexes, ttl, tags] = await Promise.all([
    supports('ListStreams', { Limit: 1 }),
    supports('ListBackups', { Limit: 1 }),
    supports('ExecuteStatement', { Statement: `SELECT * FROM "${MISSING_TABLE}"` }, denied),
    supports('SearchVectors', search, denied),
    supports('DescribeTimeToLive', { TableName }, denied),
    described === undefined || supports('ListTagsOfResource', { ResourceArn }, denied),
  ]);
  return { streams, backups, partiql, vectorIndexes, ttl, tags };
}
