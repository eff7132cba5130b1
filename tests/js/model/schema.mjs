// Creates the tables of a run, and changes their definitions.

import { INDEX } from './requests.mjs';
import { TableModel } from './table.mjs';

const KEY = { AttributeName: 'id', AttributeType: 'S' };
const CATEGORY = { AttributeName: 'category', AttributeType: 'S' };
const STREAM = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' };
const GSI = {
  IndexName: INDEX,
  KeySchema: [
    { AttributeName: 'category', KeyType: 'HASH' },
    { AttributeName: 'id', KeyType: 'RANGE' },
  ],
  Projection: { ProjectionType: 'ALL' },
};
/** A change is rejected if the setting has that value already, or if an earlier change is in progress. */
const REJECTIONS = ['ValidationException', 'ResourceInUseException', 'ResourceNotFoundException', 'LimitExceededException'];

export const definitionOf = (TableName, { index, stream }) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  AttributeDefinitions: index ? [KEY, CATEGORY] : [KEY],
  ...(index && { GlobalSecondaryIndexes: [GSI] }),
  ...(stream && { StreamSpecification: STREAM }),
});

/** `Orders` has the features of one region, `Blobs` fills the journal, `Drafts` is the administrator's, and `Carts` and `Stock` are global. */
export async function createTables(world, instance) {
  const { has, random, config } = world;
  const [home, second, third] = config.regions;
  const create = async (name, kind, regions, { index, stream, ...traits }) => {
    const table = Object.assign(new TableModel(world, name, kind, regions), traits);
    const input = definitionOf(name, { index, stream });
    const { TableDescription } = await instance.must(`create ${name}`, () => instance.db(table.home).createTable(input));
    table.noteCreated({ index, stream });
    if (stream) table.noteStream(table.home, TableDescription.LatestStreamArn);
    if (has.onStream || (stream && has.observers && has.namedSubscriptions)) table.handled = new Map();
    world.tables.push(table);
    return table;
  };
  const update = (TableName, input) =>
    instance.must(`update ${TableName}`, () => instance.db(home).updateTable({ TableName, ...input }));
  const creations = (regions) => regions.map((RegionName) => ({ Create: { RegionName } }));

  const traits = { isObserved: true, isArchived: has.backups || has.history, hasTtl: has.ttl };
  const orders = await create('Orders', 'LOCAL', [home], { index: world.chance(0.6), stream: world.chance(0.7), ...traits });
  if (has.ttl) world.check((await sendChange(world, instance, orders, 'ttl', true)).isDone, 'TTL cannot be enabled');
  if (has.tableChanges) await create('Drafts', 'LOCAL', [home], { isAdministered: true, hasTtl: true });
  await create('Blobs', 'LOCAL', [random.pick(config.regions)], {});
  if (second !== undefined) {
    await create('Carts', 'EVENTUAL', [home, second], { index: world.chance(0.4), stream: true, isObserved: !has.manyItems });
    await update('Carts', { ReplicaUpdates: creations([second]) });
  }
  if (has.strong) {
    const replicas = config.hasWitness ? [second] : [second, third];
    await create('Stock', 'STRONG', [home, ...replicas], { index: world.chance(0.3), stream: true });
    await update('Stock', {
      MultiRegionConsistency: 'STRONG',
      ReplicaUpdates: creations(replicas),
      ...(config.hasWitness && { GlobalTableWitnessUpdates: creations([third]) }),
    });
  }
}

const CHANGES = {
  exists: (db, TableName, isOn, definition) => (isOn ? db.createTable(definition) : db.deleteTable({ TableName })),
  ttl: (db, TableName, isOn) =>
    db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: isOn, AttributeName: 'expires' } }),
  index: (db, TableName, isOn) =>
    db.updateTable({
      TableName,
      ...(isOn && { AttributeDefinitions: [KEY, CATEGORY] }),
      GlobalSecondaryIndexUpdates: [isOn ? { Create: GSI } : { Delete: { IndexName: INDEX } }],
    }),
  stream: (db, TableName, isOn) => db.updateTable({ TableName, StreamSpecification: isOn ? STREAM : { StreamEnabled: false } }),
  pitr: (db, TableName, isOn) =>
    db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: isOn } }),
};

/** Sends one request that changes a setting, and returns its outcome. */
export async function sendChange(world, instance, table, setting, isOn, definition) {
  const db = instance.db(table.home);
  if (db === undefined) return {};
  const version = table.beginChange(setting, isOn);
  const what = `${table.name} ${setting} ${isOn ? 'on' : 'off'}`;
  const outcome = await instance.request(what, () => CHANGES[setting](db, table.name, isOn, definition), REJECTIONS);
  version.isRejected = outcome.isRejected === true;
  if (outcome.isDone) table.settings[setting].acknowledge(version, 0);
  else if (outcome.error === undefined && world.deployment.isConcurrent) table.hasRequestInDoubt = true;
  return outcome;
}

/** Switches a setting to what it probably is not. It neither retries nor waits, so the next change may overlap this one. */
export async function toggle(world, instance, table, setting) {
  if (table.hasRequestInDoubt) return;
  const isOn = table.settings[setting].versions.at(-1).label === undefined;
  const { value } = await sendChange(world, instance, table, setting, isOn);
  if (value && isOn && setting === 'stream') table.noteStream(table.home, value.TableDescription.LatestStreamArn);
}

/** Adds a replica to a table that has items. Clients use it once an audit has found it. */
export async function addReplica(world, instance, table) {
  const RegionName = world.config.regions.find((region) => !table.regions.includes(region));
  const db = instance.db(table.home);
  if (RegionName === undefined || db === undefined) return;
  const version = table.settings.replica.begin(RegionName);
  const input = { TableName: table.name, ReplicaUpdates: [{ Create: { RegionName } }] };
  const { isDone, isRejected } = await instance.request(
    `add a replica in ${RegionName}`,
    () => db.updateTable(input),
    REJECTIONS,
  );
  version.isRejected = isRejected === true;
  if (isDone) table.settings.replica.acknowledge(version, 0);
}
