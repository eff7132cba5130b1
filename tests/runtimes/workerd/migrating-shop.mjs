// The Worker of cloudflare-migration.test.mjs. `globalThis.VERSION` stands for a release, and keys of a tenant vary its upgrade.

import { R2Storage } from 'snowglobe';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { aroundAlarm } from './host-alarm.mjs';

const TableName = 'Orders';
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const archiveOf = ({ BUCKET }) => ({ archive: { storage: new R2Storage(BUCKET) }, encryptionKey: new Uint8Array(32).fill(7) });
const key = (AttributeName) => [{ AttributeName, KeyType: 'HASH' }];
const INDEX = { IndexName: 'ByForm', KeySchema: key('form'), Projection: { ProjectionType: 'ALL' } };
const template = (hasIndex) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: key('id'),
  AttributeDefinitions: (hasIndex ? ['id', 'form'] : ['id']).map((AttributeName) => ({ AttributeName, AttributeType: 'N' })),
  ...(hasIndex && { GlobalSecondaryIndexes: [INDEX] }),
});
/** The upgrade is not idempotent, so this omits an item that it has converted twice. */
const isNew = { FilterExpression: 'form = :two', ExpressionAttributeValues: { ':two': 2 } };
const countNew = async (doc) => (await doc.scan({ TableName, IndexName: 'ByForm', Select: 'COUNT', ...isNew })).Count;

export class Shop extends SnowglobeObject {
  static template = template(globalThis.VERSION > 1);
  alarms = 0;

  constructor(ctx, env) {
    super(ctx, env);
    aroundAlarm(this, (run) => {
      this.alarms += 1;
      return run();
    });
    if (ctx.storage.kv.get('readsAtStart')) ctx.blockConcurrencyWhile(async () => (this.atStart = await countNew(this.doc)));
  }

  options() {
    const upgrade = (db, from) => from === 1 && this.#migrate(db);
    return { ...archiveOf(this.env), version: globalThis.VERSION, upgrade };
  }

  async #migrate(db) {
    const [doc, { kv }] = [db.documentClient(), this.ctx.storage];
    const update = ({ id }) =>
      doc.update({ TableName, Key: { id }, UpdateExpression: 'ADD form :two', ExpressionAttributeValues: { ':two': 2 } });
    const scan = { TableName, Limit: kv.get('pageSize') ?? 2 };
    if (!kv.get('hasNoTimer')) await sleep(20);
    do {
      const page = await doc.scan(scan);
      await Promise.all(page.Items.map(update));
      scan.ExclusiveStartKey = page.LastEvaluatedKey;
      if (kv.delete('resets')) await this.ctx.storage.sync().then(() => this.ctx.abort('reset by the test'));
      if (kv.get('fails')) throw new Error('a defect');
    } while (scan.ExclusiveStartKey);
  }

  async fill(count, settings) {
    await Promise.all(Array.from({ length: count }, (_, id) => this.doc.put({ TableName, Item: { id } })));
    for (const [name, value] of Object.entries(settings)) this.ctx.storage.kv.put(name, value);
    await this.db.flushArchive();
  }

  async report() {
    return { count: await countNew(this.doc), atStart: this.atStart, alarms: this.alarms };
  }

  /** Opens a critical section while the upgrade waits for its nth `sync()`. */
  async countDuringSync(nth) {
    const [{ storage }, reached] = [this.ctx, Promise.withResolvers()];
    const sync = storage.sync.bind(storage);
    let calls = 0;
    storage.sync = () => {
      if (++calls === nth) reached.resolve();
      return sync();
    };
    const inSection = () => this.ctx.blockConcurrencyWhile(() => countNew(this.doc));
    return Promise.all([countNew(this.doc), reached.promise.then(inSection)]);
  }

  storedVersion() {
    return this.db.version();
  }

  async rollBack() {
    const work = () => this.doc.delete({ TableName, Key: { id: 0 } }).then(() => Promise.reject(new Error('rolled back')));
    return [await this.ctx.storage.transaction(work).catch(({ message }) => message), await this.db.version()];
  }

  fetch(request) {
    return this.acceptLive(request, { TableName, Key: { id: 0 } });
  }
}

const methodsOf = (env, name) => ({
  object: (method, ...args) => env.SHOP.getByName(name)[method](...args),
  db: (method, ...args) => connect(env.SHOP, name)[method](...args),
  count: () => countNew(connect(env.SHOP, name).documentClient()),
  async live() {
    const { webSocket } = await env.SHOP.getByName(name).fetch('http://shop/', { headers: { Upgrade: 'websocket' } });
    webSocket.accept();
    const { data } = await new Promise((resolve) => webSocket.addEventListener('message', resolve));
    webSocket.close();
    return data;
  },
});

export default {
  async fetch(request, env) {
    const [name, method, ...args] = await request.json();
    try {
      return Response.json({ result: await methodsOf(env, name)[method](...args) });
    } catch ({ name, message }) {
      return Response.json({ error: { name, message } });
    }
  },
};
