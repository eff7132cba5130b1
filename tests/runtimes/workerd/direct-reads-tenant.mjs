// The Worker of direct-reads.test.mjs. A request has the settings of an object, one of its methods, and the arguments.

import './counted-timers.mjs';
import { SnowglobeObject } from 'snowglobe/cloudflare';
import { attribute, key } from '../../support/definitions.mjs';

const TableName = 'Orders';
const LINES = 25;
const NOISE = Uint8Array.from({ length: 2 ** 16 }, (_, at) => Math.sin(at) * 2 ** 32);

let settings;

export class Shop extends SnowglobeObject {
  static template = {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [attribute('id', 'N'), attribute('line', 'N')],
    KeySchema: [key('id'), key('line', 'RANGE')],
  };
  static get storageLayout() {
    return settings.layout;
  }

  #reads = { direct: 0, rounds: 0 };

  constructor(ctx, env) {
    super(ctx, env);
    const { storage } = ctx;
    setTimeout.calls = 0;
    for (const name of ['kv', 'sql']) Object.defineProperty(storage, name, { value: storage[name] });
    if (!settings.hasNativeGet) this.#count(storage, 'get', 'rounds', /\/segment\//);
    this.#count(storage.kv, 'get', 'direct', /\/segment\//);
    this.#count(storage.sql, 'exec', 'rounds', /^SELECT value/);
    this.#count(storage.sql, 'exec', 'direct', /^SELECT substr/);
  }

  #count(api, name, kind, pattern) {
    const method = api[name].bind(api);
    api[name] = (first, ...rest) => {
      if (pattern.test(first)) {
        this.#reads[kind] += 1;
        if (settings.failing?.includes(kind)) throw new Error('Exceeded allowed rows read');
      }
      return method(first, ...rest);
    };
  }

  options() {
    return { seed: 1, ...(settings.isEncrypted && { encryptionKey: new Uint8Array(32) }) };
  }

  /** Returns the result of a method, and its reads of segments. */
  async counted(method, ...args) {
    this.#reads = { direct: 0, rounds: 0 };
    const result = await this[method](...args);
    return { result, ...this.#reads };
  }

  async fill(orders, version) {
    for (let id = 0; id < orders; id += 1) {
      const item = (line) => ({ id, line, version, data: NOISE.slice(line * 1000, (line + 1) * 1000) });
      const puts = Array.from({ length: LINES }, (_, line) => ({ PutRequest: { Item: item(line) } }));
      await this.doc.batchWrite({ RequestItems: { [TableName]: puts } });
    }
    await this.db.compact();
  }

  async version(id, doc = this.doc) {
    return (await doc.get({ TableName, Key: { id, line: 12 } })).Item?.version ?? null;
  }

  async lines(id, input) {
    const condition = { KeyConditionExpression: 'id = :id', ExpressionAttributeValues: { ':id': id } };
    return (await this.doc.query({ TableName, ...condition, ...input })).Items.map(({ line }) => line);
  }

  /** The fork outlives the engine, whose lease is revoked by the reload. */
  async forkAcrossDeleteAll() {
    const fork = await this.db.fork();
    const before = await this.version(1, fork.documentClient());
    await this.ctx.storage.deleteAll();
    const emptied = await this.version(2);
    await this.fill(12, 2);
    const after = await this.version(3, fork.documentClient()).catch(({ name }) => name);
    await fork.close();
    return { before, emptied, after };
  }

  timersSinceWake() {
    return setTimeout.calls;
  }

  database(method) {
    return this.db[method]();
  }

  abort() {
    this.ctx.abort('reset by the test');
  }
}

export default {
  async fetch(request, env) {
    const [given, ...call] = await request.json();
    settings = given;
    try {
      return Response.json(await env.SHOP.getByName(settings.name).counted(...call));
    } catch (error) {
      return new Response(`${error.name}: ${error.message}`, { status: 500 });
    }
  },
};
