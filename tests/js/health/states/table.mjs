// The rows of `DEGRADED_STATES`. `enter(run, deployment)` returns the function that ends the fault, or takes the documented action.
// `request` must fail in between, and succeed afterwards.

import assert from 'node:assert/strict';
import { incompressibleBytes, incompressibleString } from '../../../support/incompressible.mjs';
import { scaled } from '../../../support/scale.mjs';
import { host } from '../../model/host.mjs';
import { switches } from '../../model/patches.mjs';
import { definitionOf } from '../../model/schema.mjs';
import { WriteFaults } from '../../model/write-faults.mjs';
import { linkedPorts } from '../../support/linked-ports.mjs';
import { TenantStorage } from '../../support/tenant-storage.mjs';

export const TIMEOUT_MS = 1_000;
const TableName = 'Notes';
const IDS = Array.from({ length: 8 }, (_, n) => `item ${n}`);
const SHARED = ['shared', 'worker'];
const BROWSERS = ['tabs', 'opfs'];
const OBJECTS = ['durable-object', 'spread'];
const MEMORY = { memoryLimitBytes: 64 * 2 ** 20 };
/** Alarms back off to an hour. */
const ALARM_MS = 3_700_000;

const itemOf = (id, bytes) => ({ id, text: incompressibleString(bytes, id) });
export const put =
  (id, bytes = 8_000, table = TableName) =>
  (_, doc) =>
    doc.put({ TableName: table, Item: itemOf(id, bytes) });
const scan = (_, doc) => doc.scan({ TableName });
const transact = (_, doc) =>
  doc.transactWrite({ TransactItems: IDS.map((id) => ({ Put: { TableName, Item: itemOf(id, 10) } })) });
const batch = (count) => (_, doc) => {
  const puts = IDS.slice(0, count).map((id) => ({ PutRequest: { Item: { id, data: incompressibleBytes(390_000, 1) } } }));
  return doc.batchWrite({ RequestItems: { [TableName]: puts } });
};
const within = (ms, request) => Promise.race([request, host.sleep(ms).then(() => Promise.reject(new Error('it waits')))]);
const create =
  (table, features = {}) =>
  (db) =>
    db.createTable(definitionOf(table, features));
const drop = (table) => (db) => db.deleteTable({ TableName: table });
const classOf = (run) => run.deployment.constructor.entry.Snowglobe;
const fail = () => Promise.reject(new Error('the read has failed'));
/** Calls the `Database` itself, which for a `SnowglobeObject` is `this.db`. */
const inside =
  ({ deployment: { root } }, use) =>
  (db) =>
    root ? root.callUntilReset(({ instance }) => use(instance.db)) : use(db);

/** Stores enough to split a spread database. */
export async function prepare(run) {
  await run.send(create(TableName));
  for (const id of IDS) await run.send(put(id));
  await host.sleep(15_000);
}

/** Sends the later requests of a run to another database object. */
function redirect(run, db, around = (call) => call()) {
  run.send = async (send) => around(() => send(db, db.documentClient()));
}

function hangWrite() {
  switches.writeFaults = new WriteFaults({ keys: /\/(journal|slot)\//, once: true });
}

async function breakReads(run, read) {
  await run.send(inside(run, (db) => db.compact()));
  await run.restart();
  await run.send((db) => db.status());
  const isSegment = (key) => /\/segment\/\w+-\w+-/.test(key);
  switches.readFaults = { read: (key, start) => (isSegment(key) ? read(start, key) : start()), failsDirectRead: () => true };
  return () => (switches.readFaults = undefined);
}

/** Breaks only the value that is read first. */
function breakValue(run, read) {
  let broken;
  return breakReads(run, (start, key) => {
    broken ??= key;
    return key === broken ? read(start) : start();
  });
}

async function untilRejected(write) {
  await assert.rejects(async () => {
    for (let n = 0; n < 400; n += 1) await write(n);
  }, /full|memory/);
}

/** Fills a quota with the table `Bulk`. */
async function fillStorage(run, features) {
  run.deployment.prepareQuota();
  await run.send(create('Bulk', features));
  const write = (n) => run.send(put(features ? 'probe' : `${n}`, 60_000 + (n % 2), 'Bulk'));
  for (let n = 400; n < 420; n += 1) await write(n);
  await host.sleep(15_000);
  await run.limitSpace(0);
  await untilRejected(write);
  // A smaller write may still fit, also after the next reclamation.
  for (const round of ['a', 'b']) {
    await host.sleep(2_000);
    await untilRejected((n) => run.send(put(`${round}${n}`, 15_000, 'Bulk')));
  }
}

/** Fills the memory with another database, except for the space of so many large items. Returns the function that closes it. */
async function fillMemory(run, spareItems = 0) {
  const other = await run.send(() => classOf(run).open({ storage: 'memory', ...MEMORY }));
  const doc = other.documentClient();
  await run.send(() => create(TableName)(other));
  // The first round also makes the stored database release what it can.
  for (const bytes of [390_000, 50_000]) {
    await run.send(() =>
      untilRejected((n) => doc.put({ TableName, Item: { id: `${bytes} ${n}`, data: new Uint8Array(bytes) } })),
    );
    await host.sleep(2_000);
  }
  for (let n = 0; n < spareItems; n += 1) await run.send(() => doc.delete({ TableName, Key: { id: `390000 ${n}` } }));
  return () => run.send(() => other.close());
}

/** Its keys cover all shards, and it exceeds the space that a rejected write may have left. */
const grow = async (db, doc) => {
  for (const id of ['probe', ...IDS]) await put(id, 30_000)(db, doc);
};
/** A rejection starts a reclamation, which may free enough for a few more writes. */
const FULL = { features: { quotas: true }, request: grow, attempts: 3 };

/** Continues in a second tab, and returns the first. */
async function follow(run) {
  const { deployment, instance } = run;
  const follower = await deployment.world.open();
  const [db] = follower.databases.values();
  redirect(run, db, (call) => deployment.send(follower, call));
  return deployment.tabOf(instance);
}

/** Continues in a new database, into which a slow bucket restores the first one. */
async function beginRestore(run) {
  const { namespace, root } = run.deployment;
  await run.send((db) => db.flushArchive());
  redirect(run, namespace.build.connect(namespace, 'copy'));
  const restore = () => run.send((db) => db.restore({ from: `${root.id}` }));
  run.bucketLatencyMs = 2_000;
  await restore();
  return restore;
}

/** Without `deployments`, a state exists in all but those of `except`. The other fields are those of the record's scenarios. */
export const STATES = {
  'Failed writes': {
    enter() {
      switches.writeFaults = new WriteFaults({ keys: /./, fails: true });
      return () => (switches.writeFaults = undefined);
    },
  },
  'Slow write': {
    recoveryMs: 500,
    enter() {
      hangWrite();
      return () => switches.writeFaults.release();
    },
  },
  'Hung write': {
    enter(run, deployment) {
      hangWrite();
      return () => SHARED.includes(deployment) || run.restart();
    },
  },
  'Failed reads': { request: scan, enter: (run) => breakReads(run, fail) },
  'Hung reads': { request: scan, enter: (run) => breakReads(run, () => new Promise(() => {})) },
  // The probe of an object lists the checkpoint, which reads its last value. In this spread database, that is the broken one.
  'Unreadable block': { codes: { spread: 'storageFailing' }, request: scan, enter: (run) => breakValue(run, fail) },
  'Damaged block': {
    // The model would fail the run for the error's cause.
    request: (db, doc) => scan(db, doc).catch(({ message }) => Promise.reject(new Error(message))),
    async enter(run) {
      await breakValue(run, async (start) => (await start())?.map((byte) => ~byte));
      return () => run.send(drop(TableName)).then(() => run.send(create(TableName)));
    },
  },
  'Full storage': {
    ...FULL,
    async enter(run) {
      await fillStorage(run);
      return () => run.send(drop('Bulk'));
    },
  },
  'Storage full of stream records': {
    ...FULL,
    deployments: scaled(['directory', 'tabs', 'shared', 'durable-object'], undefined),
    async enter(run) {
      await fillStorage(run, { stream: true });
      await run.send((db) => db.updateTable({ TableName: 'Bulk', StreamSpecification: { StreamEnabled: false } }));
      return () => run.send(inside(run, (db) => db.compact({ dropClosedStreams: true })));
    },
  },
  'Storage full of pinned data': {
    ...FULL,
    deployments: SHARED,
    recoveryMs: 601_000,
    async enter(run) {
      await fillStorage(run);
      await run.send((db) => db.snapshotStream().getReader().read());
      await run.restart();
      await run.send(drop('Bulk'));
      await untilRejected((n) => run.send(put(`${n}`, 60_000)));
      return () => {};
    },
  },
  'No space for a large write': {
    features: FULL.features,
    // Shards split a batch, and return what does not fit as unprocessed.
    except: ['spread'],
    request: batch(8),
    async enter(run) {
      run.deployment.prepareQuota();
      await run.limitSpace(1_500_000);
      await assert.rejects(run.send(batch(8)), /full/);
      // A shared store has probed its space by then, and an object has not hibernated.
      await host.sleep(7_000);
      await run.send(put('small', 100));
      for (const _poll of [1, 2]) assert.equal((await run.send((db) => db.status())).problems[0]?.code, 'storageFull');
      return async () => {
        await run.limitSpace(50_000_000);
        await host.sleep(15_000);
        assert.deepEqual((await run.send((db) => db.status())).problems, []);
      };
    },
  },
  'Full memory': {
    except: scaled(['fenced', 'opfs', 'worker', 'spread'], []),
    options: MEMORY,
    request: put('probe', 390_000),
    enter: (run) => fillMemory(run),
  },
  'Memory full of unflushed writes': {
    deployments: ['locked', 'fenced', 'directory', 'shared'],
    recoveryMs: 601_000,
    options: MEMORY,
    request: put('probe', 390_000),
    async enter(run) {
      switches.writeFaults = new WriteFaults({ keys: /\/segment\//, fails: true });
      for (let n = 0; n < 6; n += 1) await run.send(put(`${n}`, 390_000));
      // A neighbour takes the place of 24 MB of writes, and leaves room below the ceiling.
      run.closeNeighbour = await fillMemory(run, 12);
      return () => (switches.writeFaults = undefined);
    },
  },
  'No memory for a large request': {
    deployments: scaled(['fenced', 'opfs', 'worker', 'spread'], undefined),
    options: MEMORY,
    request: batch(6),
    enter: (run) => fillMemory(run, 10),
  },
  'Wait for memory': {
    deployments: ['locked', 'fenced', 'directory', ...BROWSERS],
    options: MEMORY,
    request: (db, doc) => within(2_000, put('probe', 390_000)(db, doc)),
    recoveryMs: 20_000,
    async enter(run) {
      const storage = new TenantStorage();
      const slow = await run.send(() => classOf(run).open({ storage, ...MEMORY }));
      await run.send(() => create(TableName)(slow));
      let resume;
      const resumed = new Promise((resolve) => (resume = resolve));
      storage.latency = () => resumed;
      const free = await fillMemory(run);
      return () => free().then(resume);
    },
  },
  Takeover: {
    deployments: ['fenced', 'directory', ...SHARED],
    request: create('Later'),
    async enter(run, name) {
      const { deployment } = run;
      if (name === 'directory') deployment.removeLockFile();
      else await run.send(() => classOf(run).delete({ name: 'db', storage: deployment.newAdapter() }));
      await host.sleep(15_000);
      return () => run.restart();
    },
  },
  'Engine failure': {
    except: OBJECTS,
    async enter(run) {
      await run.send((db) => db.backend.session.persistence.hooks.onTrap(new WebAssembly.RuntimeError('unreachable')));
      return () => run.restart();
    },
  },
  'Unfinished opening': {
    deployments: ['lazy'],
    request: (db) => within(60_000, db.listTables()),
    enter(run) {
      let finish;
      const upgrade = () => new Promise((resolve) => (finish = resolve));
      redirect(run, classOf(run).lazy({ name: 'other', storage: run.deployment.newAdapter(), version: 1, upgrade }));
      return () => finish();
    },
  },
  'Frozen owner': {
    deployments: BROWSERS,
    async enter(run) {
      const owner = await follow(run);
      if (run.deployment.location.storage === 'opfs') owner.freeze();
      else {
        owner.browser.commitNeedsTab = true;
        run.send(put('in flight')).catch(() => {});
        await owner.freezeInTransaction();
      }
      return () => owner.thaw();
    },
  },
  'Unreachable owner': {
    deployments: ['followers'],
    async enter(run) {
      await follow(run);
      return run.deployment.network.isolate();
    },
  },
  'No owner': {
    deployments: [...BROWSERS, 'followers'],
    async enter(run) {
      const owner = await follow(run);
      const heal = run.failStorage();
      owner.kill();
      return heal;
    },
  },
  'Departed owner': {
    deployments: ['locked'],
    async enter(run) {
      const [db] = run.instance.databases.values();
      const ports = linkedPorts();
      const stop = db.serve(ports[0]);
      redirect(run, await classOf(run).connect(ports[1]));
      stop();
      return () => db.serve(ports[0]);
    },
  },
  'Unreachable object': {
    deployments: OBJECTS,
    request: scan,
    enter: ({ deployment: { faults, namespace } }) =>
      faults.add({ call: (callee) => (callee === namespace.stored.at(-1) ? 'lose request' : undefined) }),
  },
  'Unfinished transaction': {
    deployments: ['spread'],
    request: transact,
    recoveryMs: ALARM_MS,
    async enter(run) {
      let calls = 0;
      const heal = run.deployment.faults.add({
        call: (_, caller) => caller && (calls++ === 0 ? 'lose response' : 'lose request'),
      });
      await assert.rejects(run.send(transact));
      await host.sleep(60_000);
      return heal;
    },
  },
  'Rolled-back shard': {
    deployments: ['spread'],
    request: transact,
    async enter(run) {
      const shard = run.deployment.namespace.stored.at(-1);
      const earlier = shard.bookmark();
      await run.send(transact);
      await host.sleep(120_000);
      const undo = shard.bookmark();
      shard.restore(earlier);
      return () => shard.restore(undo);
    },
  },
  'Unfinished deletion': {
    deployments: ['spread'],
    request: create('Later'),
    recoveryMs: ALARM_MS,
    async enter({ deployment: { faults, root } }) {
      const heal = faults.add({ call: (_, caller) => caller && 'lose request' });
      await assert.rejects(root.callUntilReset((object) => object.destroy()));
      return heal;
    },
  },
  'Failed upgrade': {
    deployments: ['durable-object'],
    enter({ deployment: { namespace } }) {
      let isFixed = false;
      const upgrade = () => isFixed || Promise.reject(new Error('a defect'));
      namespace.members.options = { ...namespace.members.options, version: 1, upgrade };
      namespace.root.reset();
      return () => (isFixed = true);
    },
  },
  'Running restore': {
    deployments: OBJECTS,
    needsArchive: true,
    recoveryMs: ALARM_MS,
    async enter(run) {
      await beginRestore(run);
      run.isBucketDown = true;
      return () => Object.assign(run, { isBucketDown: false, bucketLatencyMs: 1 });
    },
  },
  'Failed restore': {
    deployments: OBJECTS,
    needsArchive: true,
    recoveryMs: ALARM_MS,
    async enter(run) {
      const restore = await beginRestore(run);
      const lost = [...run.bucket].filter(([key]) => /\/(log|segment)\//.test(key));
      for (const [key] of lost) run.bucket.delete(key);
      run.bucketLatencyMs = 1;
      for (const object of run.deployment.namespace.objects) object.reset();
      await host.sleep(ALARM_MS);
      return () => {
        for (const entry of lost) run.bucket.set(...entry);
        return restore();
      };
    },
  },
};
