// The Worker of full-shard.mjs. An item is a function of its number and revision, so only those two leave the Worker.

import { env } from 'cloudflare:workers';
import { R2Storage } from 'snowglobe';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { shardStates } from '../tests/runtimes/connect/shards.mjs';
import { aroundAlarm } from '../tests/runtimes/workerd/host-alarm.mjs';
import { mix } from './clients.mjs';
import { item, key } from './documents.mjs';
import { INDEXED_TABLE, serveCommands } from './edge-commands.mjs';

const { TableName } = INDEXED_TABLE;
const [{ IndexName }] = INDEXED_TABLE.GlobalSecondaryIndexes;
/** With the other attributes, an item has 1 to 4 KB. */
const DATA_WORDS = { min: 160, range: 768 };

/** The longest invocations of any object, in elapsed milliseconds. */
let longest = { rpc: 0, alarm: 0 };

async function timed(kind, invoke) {
  const start = Date.now();
  try {
    return await invoke();
  } finally {
    longest[kind] = Math.max(longest[kind], Date.now() - start);
  }
}

/**
 * Stands for the network. The objects and the bucket are in one process, which reads no socket and fires no timer while they call each other.
 * Without it, no request would arrive during a split or an upload.
 */
const hop = () => scheduler.wait(1);

const isBetweenShards = (frame) => String.fromCharCode(...frame.subarray(2, 7)) === '#peer';

const remote = (bucket) =>
  Object.fromEntries(
    ['head', 'get', 'put', 'delete', 'list'].map((method) => [method, (...args) => hop().then(() => bucket[method](...args))]),
  );

export class Orders extends SnowglobeObject {
  static spread = { binding: 'Orders', ...env.SPREAD };
  static template = INDEXED_TABLE;

  options() {
    return { archive: { storage: new R2Storage(remote(this.env.ARCHIVE)) } };
  }

  async snowglobe(frame, hint) {
    if (isBetweenShards(frame)) await hop();
    return timed('rpc', () => super.snowglobe(frame, hint));
  }

  constructor(ctx, env) {
    super(ctx, env);
    aroundAlarm(this, (run) => timed('alarm', run));
  }
}

function itemOf(n, revision) {
  const seed = mix(mix(n) + revision);
  const words = new Uint32Array(DATA_WORDS.min + (seed % DATA_WORDS.range));
  for (let at = 0; at < words.length; at += 1) words[at] = mix(seed + at);
  return { ...item(n), n, revision, data: new Uint8Array(words.buffer) };
}

function isEqual(a, b) {
  if (a instanceof Uint8Array) return a.length === b?.length && a.every((byte, at) => byte === b[at]);
  if (typeof a !== 'object' || typeof b !== 'object') return a === b;
  return Object.keys(a).length === Object.keys(b).length && Object.keys(a).every((name) => isEqual(a[name], b[name]));
}

/** Returns the number and revision of an item that has been read, after comparing all its attributes. */
function checked(found) {
  if (!isEqual(itemOf(found.n, found.revision), found)) throw new Error(`Item ${found.n} differs from what was written`);
  return [found.n, found.revision];
}

const connection = (name) => connect(env.Orders, name);
const doc = (name) => connection(name).documentClient();

export default serveCommands({
  /** Returns the numbers of the unprocessed items. */
  async insert(_, name, numbers, revision) {
    const requests = numbers.map((n) => ({ PutRequest: { Item: itemOf(n, revision) } }));
    const { UnprocessedItems } = await doc(name).batchWrite({ RequestItems: { [TableName]: requests } });
    return (UnprocessedItems?.[TableName] ?? []).map(({ PutRequest }) => PutRequest.Item.n);
  },

  put: (_, name, n, revision) => doc(name).put({ TableName, Item: itemOf(n, revision) }),
  delete: (_, name, n) => doc(name).delete({ TableName, Key: key(n) }),

  /** Returns the revision, or 0 if there is no item. */
  async get(_, name, n) {
    const { Item } = await doc(name).get({ TableName, Key: key(n), ConsistentRead: true });
    return Item === undefined ? 0 : checked(Item)[1];
  },

  async query(_, name, n) {
    const { Items } = await doc(name).query({
      TableName,
      IndexName,
      KeyConditionExpression: '#name = :name',
      ExpressionAttributeNames: { '#name': 'name' },
      ExpressionAttributeValues: { ':name': item(n).name },
    });
    return Items.map(checked);
  },

  async scan(_, name, isIndex, start) {
    const page = await doc(name).scan({ TableName, ...(isIndex && { IndexName }), ExclusiveStartKey: start ?? undefined });
    return { items: page.Items.map(checked), next: page.LastEvaluatedKey };
  },

  shards: (_, name) => shardStates(env.Orders, name),
  status: (_, name) => connection(name).status(),
  flushArchive: (_, name) => connection(name).flushArchive(),
  restore: (_, name, from) => connection(name).restore({ from }),

  takeLongest() {
    const taken = longest;
    longest = { rpc: 0, alarm: 0 };
    return taken;
  },
});
