// The steps of the deployments on a shared store.

import { recover } from './audit.mjs';
import { host } from './host.mjs';
import { KeyedQueries } from './live-queries.mjs';
import { KEYS } from './requests.mjs';
import { toggle } from './schema.mjs';
import { clientOf, STEPS, writeBlobs } from './steps.mjs';

const databaseOf = (world, instance) => instance.db(world.config.regions[0]);

/** Other instances convert the database while its single owner is writing. */
async function convert(world, owner) {
  const { deployment, config } = world;
  Object.assign(deployment, { hasSingleOwner: false, maxInstances: config.instances + 1 });
  owner.needsReopening = true;
  world.disturb();
  const write = async (instance, count) => {
    const client = clientOf(world, instance, world.table('Orders'));
    for (let left = count; left > 0 && client?.isConnected; left -= 1) await client[world.random.pick(['put', 'put', 'get'])]();
  };
  await Promise.all([write(owner, world.random.pick([10, 40])), ...[1, 2].map(async () => write(await world.open(), 4))]);
  if (owner.isReady) await world.close(owner);
}

/** Clients of one item, in this instance and in another. Returns none if there is no other. */
async function rivals(world, instance) {
  const hasRoom = world.instances.length < world.deployment.maxInstances;
  const other = world.instances.find((one) => one !== instance && one.isReady) ?? (hasRoom ? await world.open() : undefined);
  if (other === undefined) return [];
  const clients = [instance, other].map((one) => clientOf(world, one, world.table('Orders')));
  const key = clients[0].key();
  return clients.map((client) => Object.assign(client, { key: () => key }));
}

const call = (world, { instance }, method) => instance.request(method, () => databaseOf(world, instance)[method]());

/** Writes checkpoints that delete all earlier slots and segments. */
async function replaceAll(world, client) {
  for (let round = 0; round < 2; round += 1) {
    await client.put();
    await call(world, client, 'compact');
  }
}

/** One instance is held up in a storage call, while another writes. */
async function overtake(world, instance) {
  const { deployment, random, config } = world;
  const [slow, fast] = await rivals(world, instance);
  if (slow === undefined) return;
  const [kind, request] = random.pick([
    ['write slot', () => world.ledger.append(instance)],
    ['write slot', () => slow.put()],
    ['write draft', () => restore(world, instance)],
    ['read slot', () => slow.get()],
    ['read head', () => slow.get()],
    ['read segment', () => slow.get()],
    ['read segment', () => call(world, slow, 'snapshot')],
    ['read draft', () => call(world, slow, 'compact')],
    ['write segment', () => call(world, slow, 'compact')],
  ]);
  if (kind === 'read segment') await replaceAll(world, fast);
  else await (kind === 'read head' ? fast : slow).put();
  const suspended = deployment.suspend(instance, kind, random.pick(['request', 'response']), 80 * config.latencyMs);
  const sent = request();
  await Promise.race([suspended, sent]);
  await (world.chance(kind === 'read head' ? 0.3 : 0.8) ? replaceAll(world, fast) : fast.put());
  await Promise.all([sent, slow.get()]);
}

/** Checkpoints overtake a snapshot that has pinned its root. */
async function overtakeSnapshot(world, instance) {
  const [slow, fast] = await rivals(world, instance);
  if (slow === undefined) return;
  await replaceAll(world, fast);
  // Otherwise the read of the new catalog would be held up, and the snapshot would pin a later root.
  await call(world, slow, 'listTables');
  const suspended = world.deployment.suspend(instance, 'read segment', 'request', 300 * world.config.latencyMs);
  const sent = call(world, slow, 'snapshot');
  await Promise.race([suspended, sent]);
  await Promise.all([sent, replaceAll(world, fast)]);
}

/** Two checkpoints overlap, and either may commit first. */
async function raceCheckpoints(world, instance) {
  const { deployment, random, config } = world;
  const compactions = [];
  for (const client of await rivals(world, instance)) {
    await client.put();
    const suspended = deployment.suspend(
      client.instance,
      'write segment',
      'response',
      random.pick([40, 80]) * config.latencyMs,
    );
    compactions.push(call(world, client, 'compact'));
    await Promise.race([suspended, compactions.at(-1)]);
  }
  await Promise.all(compactions);
}

/** The conditional write of a commit fails, and so may the calls that would find out what became of it. */
async function failCommit(world, instance) {
  const { deployment, random, ledger } = world;
  const [first, others] = [random.pick(['applied', 'late', 'late']), random.pick(['write slot', 'all'])];
  const count = random.pick([1, 4, 16, 16]);
  let failed = 0;
  const fateOf = (kind) => {
    if (failed === count || (kind !== 'write slot' && (failed === 0 || others !== 'all'))) return undefined;
    return failed++ === 0 ? first : 'lost';
  };
  await ledger.read(instance);
  await deployment.withFaults(instance, fateOf, () => ledger.append(instance));
}

/** Checkpoints fail at one of their stages. */
async function failCheckpoints(world, instance) {
  const [client = clientOf(world, instance, world.table('Orders')), other] = await rivals(world, instance);
  const stage = world.random.pick([
    'write segment',
    'write root',
    'write root',
    'write head',
    'write head',
    'write draft',
    'read draft',
  ]);
  let spared = world.random.below(stage === 'write segment' ? 6 : 1);
  let hasSegments = false;
  const fateOf = (kind) => {
    hasSegments ||= kind === 'write segment';
    return (kind === 'write slot' && hasSegments ? 'write root' : kind) === stage && spared-- <= 0 ? 'lost' : undefined;
  };
  await client.put();
  await world.deployment.withFaults(instance, fateOf, async () => {
    // A backfill has segments of its own.
    if (world.has.indexChanges) await toggle(world, instance, client.table, 'index');
    await (stage === 'write head' ? replaceAll(world, client) : call(world, client, 'compact'));
  });
  await (world.chance(0.5) ? replaceAll(world, client) : other?.get());
  await verify(world, instance);
}

/** A checkpoint fails to delete segments, which its engine has forgotten by then. A later one has to delete them. */
async function failCleanup(world) {
  const { deployment } = world;
  const client = clientOf(world, await recover(world), world.table('Orders'));
  await replaceAll(world, client);
  // The first change of a segment is a deletion. With R2, it names several keys.
  let garbage;
  const fateOf = (kind, key) => {
    if (kind !== 'write segment') return undefined;
    garbage ??= key.split(',')[0];
    return key.split(',').includes(garbage) ? 'lost' : undefined;
  };
  await deployment.withFaults(client.instance, fateOf, () => call(world, client, 'compact'));
  await replaceAll(world, client);
  world.check(!deployment.store.values.has(garbage), `garbage is left after a failed checkpoint: ${garbage}`);
}

/** A restored table is committed by a root, without a batch. */
async function restore(world, instance) {
  const db = databaseOf(world, instance);
  const name = `Copy-${world.label()}`;
  // Steady writes of other instances can overtake each attempt at that root.
  const rejections = ['BackupInUseException', 'ThrottlingException'];
  const send = (method, input) => instance.request(`${method} ${name}`, () => db[method](input), rejections);
  const { value } = await send('createBackup', { TableName: 'Orders', BackupName: name });
  if (value === undefined) return;
  const { BackupArn } = value.BackupDetails;
  await send('restoreTableFromBackup', { BackupArn, TargetTableName: name });
  await send('deleteBackup', { BackupArn });
}

/** Reads of the store fail while an instance catches up, commits, and checks the log for consistent reads. */
async function failReadsBesideWrites(world, own, other) {
  const { deployment, random } = world;
  const write = (client) => client[random.pick(['put', 'put', 'delete'])](random.pick(KEYS));
  const reads = [];
  let [spared, failing] = [0, 0];
  const fateOf = (kind) => {
    if (kind === 'write slot') {
      reads.push(host.sleep(0).then(() => own.get(true)));
      // The adapters for R2 and S3 hide three errors.
      [spared, failing] = [random.below(3), random.pick([0, 0, 1, 4])];
    }
    return kind.startsWith('read') && spared-- <= 0 && failing-- > 0 ? 'lost' : undefined;
  };
  await write(other);
  await deployment.withFaults(own.instance, fateOf, async () => {
    // A write that arrives during a catch-up starts in a round, and its updates wait for the next one.
    reads.push(own.get(true));
    await host.sleep(random.next() * 2 * world.config.latencyMs);
    await write(own);
    await Promise.all(reads);
  });
  await recover(world);
  world.count('failed reads beside live queries');
}

/** Live queries open and continue while another instance writes. They are checked at once, because the next replay would correct them. */
async function followWrites(world) {
  const { random, config } = world;
  const instance = await recover(world);
  const clients = await rivals(world, instance);
  const queries = instance.observers.find((one) => one instanceof KeyedQueries && one.table === clients[0]?.table);
  if (queries === undefined) return;
  const [own, other] = clients;
  instance.run(() => queries.resume());
  for (let left = 1 + random.below(6); left > 0; left -= 1) {
    await (world.chance(0.8) ? other : own)[random.pick(['put', 'put', 'update', 'delete'])](random.pick(KEYS));
    if (world.chance(0.5)) instance.run(() => queries.reopen());
    await host.sleep(random.next() * random.pick([0, 2 * config.latencyMs, 2 * config.staleMs]));
  }
  const audit = async () => {
    await host.sleep(2 * config.staleMs + 100 * config.latencyMs);
    await queries.audit();
  };
  await audit();
  for (let left = world.has.commitFaults ? 3 : 0; left > 0 && !world.deployment.hasSingleOwner; left -= 1) {
    await failReadsBesideWrites(world, own, other);
    if (!instance.isReady || !other.instance.isReady) return;
    await audit();
  }
}

async function verify(world, instance) {
  const { value = [] } = await instance.request('verify', () => databaseOf(world, instance).verify());
  world.check(value.length === 0, `verify() finds ${JSON.stringify(value)}`);
}

export const SHARED_STEPS = {
  overtakeSnapshot: { weight: 20, needs: 'slowSnapshots', run: overtakeSnapshot },
  anotherInstance: { ...STEPS.anotherInstance, weight: 14 },
  convert: { weight: 15, needs: 'singleOwner', once: true, run: convert },
  overtake: { weight: 12, needs: 'suspensions', run: overtake },
  raceCheckpoints: { weight: 4, needs: 'suspensions', run: raceCheckpoints },
  failCommit: {
    weight: 8,
    needs: 'commitFaults',
    async run(world, instance) {
      for (let round = 0; round < 4; round += 1) await failCommit(world, instance);
    },
  },
  failCheckpoints: { weight: 6, needs: 'commitFaults', run: failCheckpoints },
  failCleanup: { weight: 40, needs: 'failedCleanups', once: true, run: failCleanup },
  restore: { weight: 2, needs: 'backups', run: restore },
  followWrites: { weight: 6, needs: 'observers', run: followWrites },
  verify: { weight: 2, run: verify },
  // Observers poll all the time.
  wait: { weight: 2, run: (world) => host.sleep(world.random.pick([6_000, world.has.observers ? 12_000 : 310_000])) },
  // The log is shorter than a single owner's journal.
  fillJournal: {
    ...STEPS.fillJournal,
    run(world, instance) {
      const client = clientOf(world, instance, world.table('Blobs'));
      world.spawn(() => writeBlobs(world, client, 700_000, world.random.pick([1, 5])));
    },
  },
  // A failed rotation may still take effect, and the model expects the key that has opened the database to stay valid.
  changeKey: {
    ...STEPS.changeKey,
    weight: 1,
    async run(world) {
      if (world.keys[0] !== undefined) await STEPS.changeKey.run(world, await recover(world));
    },
  },
};
