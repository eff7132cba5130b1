// A plain Worker that keeps its database in a global variable and in R2. A request's body names a command and its arguments.
import { MemoryStorage, R2Storage, Snowglobe } from 'snowglobe';
import { storageTests } from 'snowglobe/testing';

const template = {
  TableName: 'Things',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};

let db;
let reader;
let storage;
/** Called when a storage call begins. */
let onCall;
/** Whether a storage call is waiting for `release`. */
let isHeld = false;
const joint = { callers: 0, instances: new Set() };

/** All requests share the adapter. */
function open(env) {
  const watched =
    (method) =>
    (...given) =>
      (onCall?.() ?? Promise.resolve()).then(() => env.BUCKET[method](...given));
  storage ??= new R2Storage(Object.fromEntries(['head', 'get', 'put', 'delete', 'list'].map((name) => [name, watched(name)])));
  return Snowglobe.open({
    storage,
    template,
    cacheBytes: 200_000,
    readTimeoutMs: 600_000,
    ...(env.KEY && { name: 'secret', encryptionKey: Uint8Array.from(env.KEY) }),
  });
}

const commands = {
  doc: (_, method, input) => db.documentClient()[method]({ TableName: 'Things', ...input }),
  db: (_, method, input) => db[method](input),
  open: (env) => open(env).then((other) => other.close()),
  /** Closes the database during a write. The next request opens it with an empty cache. */
  async close() {
    db.documentClient()
      .put({ TableName: 'Things', Item: { id: 'closing', at: Math.random() } })
      .catch(() => {});
    await db.close();
    db = undefined;
  },
  /** Responds at a storage call of a command, which cancels it. With `fails`, it does so while the adapter waits to retry that call. */
  cancel: (env, { call, fails }, command, ...given) =>
    new Promise((resolve, reject) => {
      let calls = 0;
      onCall = () => {
        if (++calls < call) return undefined;
        onCall = undefined;
        resolve('cancelled');
        return fails ? Promise.reject(new Error('Network connection lost.')) : scheduler.wait(60_000);
      };
      commands[command](env, ...given).then(() => resolve('completed'), reject);
    }),
  /** Responds with the error, and leaves the storage call behind. */
  abort(_, input) {
    const controller = new AbortController();
    onCall = () => {
      onCall = undefined;
      controller.abort();
    };
    return db.documentClient().get({ TableName: 'Things', ...input }, { abortSignal: controller.signal });
  },
  /** Holds the first storage call of a command. */
  hold(env, command, ...given) {
    onCall = async () => {
      onCall = undefined;
      for (isHeld = true; isHeld;) await scheduler.wait(5);
    };
    return commands[command](env, ...given);
  },
  /** Opens a database whose upgrade lasts until `count` requests have called this. Returns how many instances they have got. */
  async openJointly(env, name, count) {
    joint.callers += 1;
    const upgrade = async () => {
      while (joint.callers < count) await scheduler.wait(5);
    };
    const other = await Snowglobe.open({
      name,
      storage: new R2Storage(env.BUCKET),
      template,
      version: 1,
      atomicUpgrade: false,
      upgrade,
    });
    await other.documentClient().put({ TableName: 'Things', Item: { id: 'a' } });
    return joint.instances.add(other.backend.clock).size;
  },
  async getReadOnly(_, id) {
    reader ??= await Snowglobe.open({ storage, readOnly: true });
    return (await reader.documentClient().get({ TableName: 'Things', Key: { id } })).Item;
  },
  /** Writes items with a TTL from an instance that is never used again. Returns the number of items. */
  async expire(env, ids, expires) {
    const expiring = { ...template, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } };
    const other = await Snowglobe.open({ name: 'expiring', storage: new R2Storage(env.BUCKET), template: expiring });
    const doc = other.documentClient({ params: { TableName: 'Things' } });
    await Promise.all(ids.map((id) => doc.put({ Item: { id, expires } })));
    return (await doc.scan({})).Count;
  },
  /** Writes from a new instance whose clock is so many hours ahead. Returns whether the bucket then has `text`. */
  async visit(env, hours, text, writes) {
    const clock = () => Date.now() + hours * 3_600_000;
    const other = await Snowglobe.open({ name: 'visited', storage: new R2Storage(env.BUCKET), template, clock });
    for (const Item of writes) await other.documentClient().put({ TableName: 'Things', Item });
    if (hours === 0) await other.compact();
    const { objects } = await env.BUCKET.list({ prefix: 'visited/' });
    const values = await Promise.all(objects.map(async ({ key }) => (await env.BUCKET.get(key)).text()));
    return values.some((value) => value.includes(text));
  },
  isHeld: () => isHeld,
  release() {
    isHeld = false;
  },
  /** Returns the cause of a read that never settles, and the storage events until the database is ready again. */
  async timeOut() {
    const memory = new MemoryStorage();
    const other = await Snowglobe.open({ storage: memory, template, cacheBytes: 0, readTimeoutMs: 20 });
    const [doc, seen] = [other.documentClient({ params: { TableName: 'Things' } }), []];
    const status = async () => (await other.fetch('http://worker/ready')).status;
    other.on('storage', ({ state }) => seen.push(state));
    await doc.put({ Item: { id: 'a' } });
    await other.compact();
    const { get, getRange } = memory;
    memory.get = memory.getRange = () => new Promise(() => {});
    await doc.get({ Key: { id: 'a' } }).catch(({ cause }) => seen.push(cause.cause.name));
    seen.push(await status());
    Object.assign(memory, { get, getRange });
    while ((await status()) !== 200) await scheduler.wait(100);
    await other.close();
    return seen;
  },
  async rotate(_, ...keys) {
    const [encryptionKey, next] = keys.map((byte) => new Uint8Array(32).fill(byte));
    const other = await Snowglobe.open({ name: 'rotated', storage, encryptionKey });
    await other.changeKey(next).finally(() => other.close());
  },
  async conform(env) {
    const failed = [];
    const tests = storageTests(() => new R2Storage(env.BUCKET)).filter(({ name }) => !name.endsWith('thousands'));
    for (const { name, run } of tests) await run().catch((error) => failed.push([name, error.message]));
    return failed;
  },
};

export default {
  async fetch(request, env) {
    const [command, ...given] = await request.json();
    try {
      db ??= await open(env);
      return Response.json({ value: await commands[command](env, ...given) });
    } catch ({ name, message }) {
      return Response.json({ error: { name, message } });
    }
  },
};
