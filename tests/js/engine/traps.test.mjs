// A trap fails one database. The others keep working, and new ones get a new instance of the wasm module.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EngineFailedError, MemoryStorage, Snowglobe } from 'snowglobe';

const TableName = 'Things';

/** The exports of each instance that has a memory of its own. */
const instances = [];
WebAssembly.Instance = new Proxy(WebAssembly.Instance, {
  construct(target, given) {
    const instance = Reflect.construct(target, given);
    if (instance.exports.memory !== undefined) instances.push(instance.exports);
    return instance;
  },
});
const stackPointer = (exports) => exports.__wbindgen_add_to_stack_pointer(0);

const open = async (options) => withTable(await Snowglobe.open({ storage: 'memory', ...options }));

async function withTable(db) {
  if ((await db.listTables()).TableNames.length > 0) return db;
  await db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  return db;
}

let serial = 0;
/** A put with a new key and a new expression, so that it uses every cache. */
function put(doc) {
  serial += 1;
  return doc.put({ TableName, Item: { id: `${serial}` }, ConditionExpression: `attribute_not_exists(a${serial})` });
}

async function assertWorks(db) {
  const doc = db.documentClient();
  await put(doc);
  assert.deepEqual((await doc.get({ TableName, Key: { id: `${serial}` }, ConsistentRead: true })).Item, { id: `${serial}` });
}

/**
 * Puts with `frames` frames left on the host's stack, and then with more. Returns whether the engine has failed; false if there was enough stack.
 */
async function overflow(db, frames) {
  const doc = db.documentClient();
  let left = frames;
  let request;
  const descend = () => {
    try {
      descend();
    } catch {}
    left -= 1;
    if (left <= 0) request ??= put(doc);
  };
  descend();
  await request.catch(() => {});
  return db.listTables().then(
    () => false,
    (error) => error instanceof EngineFailedError || Promise.reject(error),
  );
}

/** Overflows the stack at every depth of a put, each time in a new database. Returns how many have failed. */
async function overflowEverywhere(create, check) {
  let failures = 0;
  for (let frames = 0; frames < 1_000; frames += 1) {
    const db = await create();
    if (await overflow(db, frames)) {
      failures += 1;
      await check();
    }
    await db.close();
  }
  return failures;
}

test('forks that trap leave their original and its stack intact', async () => {
  const original = await open();
  await assertWorks(original);
  const exports = instances.at(-1);
  const top = stackPointer(exports);
  const failures = await overflowEverywhere(
    () => original.fork(),
    async () => {
      assert.equal(stackPointer(exports), top);
      await assertWorks(original);
    },
  );
  assert.ok(failures > 3, `${failures} failures`);
  await original.close();
});

test('after a trap, a stored database opens again in a new instance, which later databases share', async () => {
  const storage = new MemoryStorage();
  const bystander = await open();
  const db = await open({ storage });
  await db.documentClient().put({ TableName, Item: { id: 'kept' } });
  const before = instances.length;
  for (let frames = 0; !(await overflow(db, frames)); frames += 1) assert.ok(frames < 2_000, 'no trap');
  await db.close();

  const [again, other] = await Promise.all([open({ storage }), open()]);
  assert.equal(instances.length, before + 1);
  assert.deepEqual((await again.documentClient().get({ TableName, Key: { id: 'kept' } })).Item, { id: 'kept' });
  const regions = await Snowglobe.openRegions(['eu-west-1', 'us-east-1'], { storage: 'memory' });
  const restored = await Snowglobe.restore(await bystander.snapshot(), { storage: 'memory' });
  for (const one of [bystander, again, other, restored]) {
    await assertWorks(one);
    await one.documentClient().executeStatement({ Statement: 'SELECT * FROM Things' });
    await one.close();
  }
  await regions.close();
  assert.equal(instances.length, before + 1);
});

test("an exception in the caller's options does not fail the engine", async () => {
  const db = await open();
  for (let reads = 0; reads < 4; reads += 1) {
    let left = reads;
    const network = {
      get loss() {
        if (left-- === 0) throw new RangeError('mine');
        return 0;
      },
    };
    try {
      db.cluster.setNetwork(network);
    } catch (error) {
      assert.equal(error.message, 'mine');
    }
    await assertWorks(db);
  }
  await db.close();
});

test("an exception from the caller's clock does not fail a region", async () => {
  for (let reads = 0; reads < 12; reads += 1) {
    let left = -1;
    const clock = () => {
      if (left-- === 0) throw new RangeError('mine');
      return Date.now();
    };
    const regions = await Snowglobe.openRegions(['eu-west-1', 'us-east-1'], { storage: 'memory', clock });
    const db = await withTable(regions.get('eu-west-1'));
    await db.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: 'us-east-1' } }] });
    await regions.replicated();
    left = reads;
    while (left >= 0) await put(db.documentClient()).catch(({ message }) => assert.equal(message, 'mine'));
    await regions.replicated();
    const [here, there] = await Promise.all([...regions].map((region) => region.scan({ TableName, ConsistentRead: true })));
    assert.equal(there.Count, here.Count);
    for (const region of regions) await assertWorks(region);
    await regions.close();
  }
});
