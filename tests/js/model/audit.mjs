// An audit ends all faults, lets the database catch up, and compares everything in it with the model.

import { isDeepStrictEqual } from 'node:util';
import { difference, readStreams, sameItems, scan } from './contents.mjs';
import { host } from './host.mjs';
import { auditHandled, observe } from './observers.mjs';
import { tick } from './register.mjs';
import { Client, INDEX, PLAINTEXT } from './requests.mjs';

/** Long enough for an election, a backfill, a split and a TTL sweep. */
const CATCH_UP_MS = 15_000;
/** With small segments, a backfill takes many checkpoints. */
const BACKFILL_POLLS = 1_000;
const SWEEPS_MAX = 30;
/** The last five minutes cannot be restored. */
const RESTORABLE_AFTER_MS = 301_000;

export async function audit(world) {
  const instance = await recover(world);
  await world.administrator?.complete(instance);
  const startMs = host.now;
  if (world.has.observers) for (const one of world.instances) observe(world, one);
  for (let round = 0; round < 2; round += 1) {
    if (instance.regions) await instance.must('replicated', () => instance.regions.replicated());
    await host.sleep(CATCH_UP_MS);
  }
  await world.deployment.quiesce();
  for (const table of world.tables) {
    for (const register of table.registers) register.settle();
    const descriptions = await auditDefinition(world, instance, table);
    let home;
    for (const region of table.regions) {
      const read = () => readContents(world, instance, table, region, descriptions.get(region));
      let contents = await read();
      // A Worker's sweeps delete at most 100 items in each request.
      const sweepsMax = world.has.manyItems && world.deployment.isRequestScoped ? SWEEPS_MAX : 0;
      for (let sweeps = 0; sweeps < sweepsMax && findOverdue(table, contents.items, startMs); sweeps += 1)
        contents = await read();
      home ??= contents;
      sameItems(world, `${table.name} in ${region} differs from ${table.home}`, contents.items, home.items);
      auditItems(world, table, region, contents, startMs);
      auditStreams(world, table, region, contents, descriptions.get(region));
    }
    if (table.isArchived) await auditArchive(world, instance, table, home);
  }
  await world.ledger.audit(instance);
  await world.restores?.audit(instance);
  await world.upgrades?.audit(instance);
  await world.flush(instance);
  for (const [region, db] of instance.databases) {
    const problems = await instance.must(`${region} verify`, () => world.deployment.verify(db, instance));
    world.check(problems.length === 0, `verify() in ${region} finds ${JSON.stringify(problems)}`);
  }
  if (world.isAlwaysEncrypted) world.check(!world.deployment.contains(PLAINTEXT), 'an encrypted database has stored plaintext');
  world.compression.audit();
  await world.deployment.audit(instance);
  return instance;
}

/** Ends all faults, and returns an instance that has all regions open. Unless the deployment is concurrent, it is the only one. */
export async function recover(world) {
  await world.endFaults();
  for (const { databases, regions, needsReopening } of world.instances) {
    if (needsReopening) continue;
    regions?.heal();
    if (world.has.failovers) for (const db of databases.values()) db.cluster.restart();
  }
  await world.joinTasks();
  for (const one of world.instances.filter(({ needsReopening }) => needsReopening)) await world.close(one);
  const instance = world.pickInstance() ?? (await world.open());
  world.check(instance !== undefined, 'the database does not open after all faults have ended');
  // A storage call that began during an outage may still fail.
  if (instance.isDisturbed) await host.sleep(1_000);
  const { isDone, error } = await world.flush(instance);
  world.check(isDone, `flush failed after all faults had ended: ${error?.message}`);
  if (instance.isDisturbed) await host.sleep(CATCH_UP_MS);
  for (const one of [world, ...world.instances]) one.isDisturbed = false;
  for (const table of world.tables) table.hasRequestInDoubt = false;
  return instance;
}

/** Checks status, settings and replicas. Returns the table's description by region. */
async function auditDefinition(world, instance, table) {
  const { name: TableName, home } = table;
  const describe = async (region) =>
    (await instance.must(`${region} describe ${TableName}`, () => instance.db(region).describeTable({ TableName }))).Table;
  const start = tick();
  const replicasOf = ({ Replicas = [] }, region) =>
    [...new Set([region, ...Replicas.map(({ RegionName }) => RegionName)])].sort();
  let first = await describe(home);
  // In a Worker, a backfill advances by one checkpoint in each request.
  const pollsMax = world.has.smallSegments && world.deployment.worksOnlyInRequests ? BACKFILL_POLLS : 0;
  const isBackfilling = () => first.GlobalSecondaryIndexes?.some(({ IndexStatus }) => IndexStatus === 'CREATING');
  for (let polls = 0; polls < pollsMax && isBackfilling(); polls += 1) first = await describe(home);
  const replicas = replicasOf(first, home);
  const added = table.settings.replica.versions
    .filter(({ isAcknowledged }) => isAcknowledged)
    .flatMap(({ label }) => label ?? []);
  const lost = [...table.regions, ...added].find((region) => !replicas.includes(region));
  world.check(lost === undefined, `${TableName} has lost its replica in ${lost}`);
  table.regions = [home, ...replicas.filter((region) => region !== home)];

  const descriptions = new Map();
  for (const region of table.regions) {
    const description = await describe(region);
    descriptions.set(region, description);
    const { TableStatus, GlobalSecondaryIndexes = [], Replicas = [], MultiRegionConsistency } = description;
    const what = `${TableName} in ${region}`;
    const statuses = [
      TableStatus,
      ...GlobalSecondaryIndexes.map((one) => one.IndexStatus),
      ...Replicas.map((one) => one.ReplicaStatus),
    ];
    world.check(
      statuses.every((status) => status === 'ACTIVE'),
      `${what}, its indexes and replicas stay ${statuses}`,
    );
    world.check(
      `${replicasOf(description, region)}` === `${replicas}`,
      `${what} has the replicas ${replicasOf(description, region)}, expected ${replicas}`,
    );
    world.check((MultiRegionConsistency === 'STRONG') === (table.kind === 'STRONG'), `${what} is ${MultiRegionConsistency}`);
    world.check(hasIndex(description) === hasIndex(first), `${what} and in ${home} have different indexes`);
  }

  table.hasPitr = world.can.backups && (await hasPitr(instance, table));
  table.isExpiring = table.hasTtl && (await isExpiring(instance, table));
  const settings = {
    ttl: table.isExpiring,
    index: hasIndex(first),
    stream: first.StreamSpecification?.StreamEnabled,
    pitr: table.hasPitr,
  };
  for (const [setting, isOn] of Object.entries(settings)) {
    // The option `history` enables PITR for every table.
    if (setting === 'pitr' && world.history) continue;
    const wrong = table.settings[setting].read(isOn ? 'on' : undefined, 0, start);
    world.check(wrong === undefined, `the setting ${setting} of ${TableName}: ${wrong}`);
  }
  return descriptions;
}

async function hasPitr(instance, { name: TableName, home }) {
  const backups = await instance.must('describe PITR', () => instance.db(home).describeContinuousBackups({ TableName }));
  return backups.ContinuousBackupsDescription.PointInTimeRecoveryDescription.PointInTimeRecoveryStatus === 'ENABLED';
}

async function isExpiring(instance, { name: TableName, home }) {
  const ttl = await instance.must('describe TTL', () => instance.db(home).describeTimeToLive({ TableName }));
  return ttl.TimeToLiveDescription.TimeToLiveStatus === 'ENABLED';
}

const hasIndex = ({ GlobalSecondaryIndexes = [] }) => GlobalSecondaryIndexes.length > 0;

/** Reads items, index and streams in a time in which TTL deletes nothing. */
async function readContents(world, instance, table, region, description) {
  const { name: TableName } = table;
  const [db, doc] = [instance.db(region), instance.doc(region)];
  const scanTable = () => scan(instance, doc, { TableName, ConsistentRead: true });
  for (;;) {
    const start = tick();
    const items = await scanTable();
    await host.sleep(1_500);
    const ms = world.can.cluster && table.isArchived ? db.cluster.describe().now : undefined;
    const indexed = hasIndex(description) ? await scan(instance, doc, { TableName, IndexName: INDEX }) : undefined;
    const streams = await readStreams(instance, table, region);
    const backup = table.isArchived && world.chance(0.4) ? await createBackup(world, instance, table) : undefined;
    const contents = { start, items, ms, streams, backup };
    await host.sleep(1_500);
    if (items.some(({ expires }) => expires !== undefined) && difference(await scanTable(), items) !== undefined) continue;
    const expected = items.filter(({ category }) => category !== undefined);
    if (indexed !== undefined) sameItems(world, `the index of ${TableName} in ${region}`, indexed, expected);
    const observers = world.instances
      .flatMap((one) => one.observers)
      .filter((one) => one.table === table && one.region === region);
    // The audits below take time, in which TTL may delete some of these items.
    for (const observer of observers) observer.compare?.(items);
    for (const observer of observers) await observer.audit?.(contents);
    if (world.has.onStream) auditHandled(world, table, streams);
    return contents;
  }
}

const findOverdue = (table, items, startMs) => items.find(({ expires }) => table.isExpiring && expires * 1000 < startMs);

function auditItems(world, table, region, { items, start }, startMs) {
  const found = new Map(items.map((item) => [item.id, item]));
  table.readAll(region, items, start);
  const overdue = findOverdue(table, items, startMs);
  world.check(overdue === undefined, `${table.name} ${overdue?.id} has expired, and is not deleted`);
  for (const versions of table.transactions) {
    if (!versions.some(({ wasRead }) => wasRead)) continue;
    // Each other item has the transaction's version, or one that may be later.
    for (const version of versions) table.register(version.id).observe(version, table.view(region));
    for (const { id } of versions) table.read('a transaction is applied in part: a scan', region, id, found.get(id), tick());
  }
}

function auditStreams(world, table, region, { start, items, streams }, description) {
  const current = new Map(items.map(({ id, label }) => [id, label]));
  for (const { arn, isEnabled, changes } of streams) {
    const last = new Map();
    const written = new Set();
    for (const { id, before, after } of changes) {
      const follows = !last.has(id) || last.get(id) === before;
      world.check(follows, `${arn} has a gap: ${id} ${before} to ${after} follows on ${last.get(id)}`);
      last.set(id, after);
      world.check(!written.has(`${id} ${after}`), `${arn} shows that ${id} ${after} was written twice`);
      if (after !== undefined && table.kind === 'LOCAL') written.add(`${id} ${after}`);
    }
    for (const [id, label] of isEnabled ? last : []) {
      world.check(current.get(id) === label, `${arn} ends with ${id} ${label}, but the table has ${current.get(id)}`);
    }
  }
  for (const [arn, records] of table.records) {
    if (arn.split(':')[3] !== region) continue;
    const changes = streams.find((stream) => stream.arn === arn)?.changes ?? [];
    const numbers = new Set(changes.map(({ number }) => number));
    // An opening beside the owner takes the provisional numbers of a transaction in flight as final.
    const isRenumbered = ({ id, before, after }) =>
      world.has.latency &&
      world.config.hasLock === false &&
      table.transactions.flat().some((version) => version.id === id && version.label === after) &&
      changes.some((other) => other.id === id && other.before === before && other.after === after);
    // A subscriber may have seen a deletion by TTL since the stream was read.
    for (const [number, { summary, change, at }] of records)
      world.check(at > start || numbers.has(number) || isRenumbered(change), `${arn} has lost the record ${summary}`);
  }
  const versions = [...table.items.values()].flatMap((register) => register.versions);
  for (const { arn, from, until } of table.streamWindows.filter((window) => window.region === region)) {
    const recorded = new Set(streams.find((stream) => stream.arn === arn)?.changes.map(({ id, after }) => `${id} ${after}`));
    for (const { id, label, start, acknowledged, region: origin } of versions) {
      if (label === undefined || origin !== region || !(from < start && acknowledged < until)) continue;
      world.check(recorded.has(`${id} ${label}`), `${arn} has no record of the acknowledged write ${id} ${label}`);
    }
  }
  if (description.StreamSpecification?.StreamEnabled) table.noteStream(region, description.LatestStreamArn);
}

async function createBackup(world, instance, { name: TableName, home }) {
  const input = { TableName, BackupName: `backup-${world.label()}` };
  return (await instance.must('create a backup', () => instance.db(home).createBackup(input))).BackupDetails.BackupArn;
}

/** One of the states at a date that the clock has repeated must be the noted one. No other may be selected silently. */
async function auditOccurrences(world, instance, { name: TableName, home }, { ms, items }, what) {
  const byId = (list) => new Map(list.map((item) => [item.id, item]));
  let found;
  for (let occurrence = host.occurrences(ms); occurrence > 0; occurrence -= 1) {
    const past = await instance.must(`open ${what}`, () => instance.db(home).at(ms, { occurrence }));
    found = await scan(instance, past.documentClient(), { TableName, ConsistentRead: true });
    await instance.must(`close ${what}`, () => past.close());
    if (isDeepStrictEqual(byId(found), byId(items))) break;
  }
  sameItems(world, `every occurrence of ${what}`, found, items);
  world.count('repeated times');
  // The current second is the present.
  if (host.now - ms < 1_000) return;
  const warnings = host.jumpWarnings;
  const unlessNamed = (error) => (error.message.includes('the clock jumped back') ? undefined : Promise.reject(error));
  const past = await instance.must(`open ${what}`, () => instance.db(home).at(ms).catch(unlessNamed));
  if (past === undefined) return;
  if (host.jumpWarnings === warnings)
    sameItems(world, what, await scan(instance, past.documentClient(), { TableName, ConsistentRead: true }), items);
  await instance.must(`close ${what}`, () => past.close());
}

/** Restores earlier backups and points in time, and notes the present ones. */
async function auditArchive(world, instance, table, { items, ms, backup }) {
  const { name: TableName, home } = table;
  const [db, doc] = [instance.db(home), instance.doc(home)];
  const restored = async (what, method, input, expected) => {
    const TargetTableName = `Restored-${world.label()}`;
    await instance.must(`restore ${what}`, () => db[method]({ ...input, TargetTableName }));
    await host.sleep(CATCH_UP_MS);
    for (let polls = 0; world.has.smallSegments && polls < BACKFILL_POLLS; polls += 1) {
      const { Table } = await instance.must('describe it', () => db.describeTable({ TableName: TargetTableName }));
      if (Table.TableStatus === 'ACTIVE') break;
      await host.sleep(CATCH_UP_MS);
    }
    sameItems(
      world,
      `the restore of ${what}`,
      await scan(instance, doc, { TableName: TargetTableName, ConsistentRead: true }),
      expected,
    );
    await instance.must('delete the restored table', () => db.deleteTable({ TableName: TargetTableName }));
  };
  for (const { arn, items: expected } of table.backups.slice(-2)) {
    await restored('a backup', 'restoreTableFromBackup', { BackupArn: arn }, expected);
  }
  for (const point of table.points.slice(-3)) {
    const what = `${TableName} at ${new Date(point.ms).toISOString()}`;
    if (point.ms > host.now) continue;
    if (host.occurrences(point.ms) > 1) {
      await auditOccurrences(world, instance, table, point, what);
      continue;
    }
    const past = await instance.must(`open ${what}`, () => db.at(point.ms));
    await host.sleep(world.random.pick([0, 6_000]));
    sameItems(world, what, await scan(instance, past.documentClient(), { TableName, ConsistentRead: true }), point.items);
    await instance.must(`close ${what}`, () => past.close());
    if (table.hasPitr && ms - point.ms > RESTORABLE_AFTER_MS) {
      const input = { SourceTableName: TableName, RestoreDateTime: new Date(point.ms) };
      await restored(what, 'restoreTableToPointInTime', input, point.items);
    }
  }
  if (backup !== undefined) table.backups.push({ arn: backup, items, at: tick() });
  // The option `history` enables PITR only at an opening, and a step may have disabled it since.
  if (!table.hasPitr || ms === undefined) return;
  // The database's time is stored with a write. Without one, a clock that is set back could return to this second.
  await new Client(world, instance, table, home).put();
  table.points.push({ ms, items, at: tick() });
}
