// Live queries of single items and of key ranges. Whenever a run is quiet, each must have the result of a fresh execution.

import { isDeepStrictEqual } from 'node:util';
import { host } from './host.mjs';
import { INDEX, KEYS } from './requests.mjs';

/** A table or an index may be absent, or still backfilling. */
const REJECTIONS = ['ResourceNotFoundException', 'ValidationException'];
/** TTL may delete an item between a result and the fresh execution. */
const TTL_ATTEMPTS = 3;

const indexQuery = (category, range, values, more) => ({
  IndexName: INDEX,
  KeyConditionExpression: `category = :category${range && ` AND ${range}`}`,
  ExpressionAttributeValues: { ':category': category, ...values },
  ...more,
});

const REQUESTS = [
  ...KEYS.slice(0, 3).map((id) => ({ Key: { id } })),
  {
    KeyConditionExpression: 'id = :id',
    FilterExpression: 'attribute_exists(category)',
    ExpressionAttributeValues: { ':id': KEYS[0] },
    ProjectionExpression: 'id, category',
  },
  indexQuery('c0', 'id BETWEEN :from AND :to', { ':from': KEYS[2], ':to': KEYS[7] }, { ScanIndexForward: false }),
  indexQuery('c0', 'begins_with(id, :prefix)', { ':prefix': 'k' }, { Limit: 2 }),
  indexQuery('c1', 'id < :to', { ':to': KEYS[8] }, { FilterExpression: 'attribute_not_exists(expires)' }),
  indexQuery('c2', '', {}, { Limit: 3, ScanIndexForward: false }),
];

const itemsOf = ({ Item, Items = Item ? [Item] : [] }) => Items;
const shown = (items) => (items ? `[${items.map(({ id, label, category }) => `${id}=${label ?? category}`)}]` : 'no result');

/** One process's queries of a table. */
export class KeyedQueries {
  hasEnded = false;
  #world;
  #instance;
  /** The open ones, by request: `{ items, stop }`. */
  #queries = new Map();

  constructor(world, instance, table, region) {
    this.#world = world;
    this.#instance = instance;
    this.table = table;
    this.region = region;
    this.resume();
  }

  /** Opens those that an error has ended. */
  resume() {
    for (const request of REQUESTS) if (!this.#queries.has(request) && this.#instance.isAlive) this.#open(request);
  }

  /** Closes one, and opens it again. */
  reopen() {
    const request = this.#world.random.pick(REQUESTS);
    this.#queries.get(request)?.stop();
    this.#open(request);
  }

  #open(request) {
    const [instance, query] = [this.#instance, {}];
    const update = (result) => {
      query.items = itemsOf(result);
    };
    this.#queries.set(request, query);
    query.stop = instance.doc(this.region).live({ TableName: this.table.name, ...request }, update, (error) => {
      this.#queries.delete(request);
      if (!REJECTIONS.includes(error.name)) void reportFailure(this.#world, instance, error);
      else if (!request.IndexName && !this.table.isAdministered) void reportFailure(this.#world, instance, error);
    });
  }

  async audit() {
    for (const [request, query] of [...this.#queries]) {
      let wrong = await this.#difference(request, query);
      for (let attempt = 1; wrong && this.table.hasTtl && attempt < TTL_ATTEMPTS; attempt += 1) {
        await host.sleep(3_000);
        wrong = await this.#difference(request, query);
      }
      this.#world.check(!wrong, `a keyed live query of ${this.table.name} in ${this.#instance.name} has ${wrong}`);
      if (query.items?.length > 0) this.#world.count(request.IndexName ? 'live index queries' : 'live item queries');
    }
  }

  async #difference(request, query) {
    const input = { TableName: this.table.name, ...request, ConsistentRead: !request.IndexName };
    const what = `execute ${JSON.stringify(request)}`;
    const send = () => this.#instance.doc(this.region)[request.Key ? 'get' : 'query'](input);
    const items = itemsOf(await this.#instance.must(what, send));
    if (!isDeepStrictEqual(query.items, items))
      return `${shown(query.items)}, expected ${shown(items)}: ${JSON.stringify(request)}`;
  }
}

/** Fails the seed, unless a fault explains the error that has ended a live query. */
export async function reportFailure(world, instance, error) {
  if (instance.opening) await instance.opening;
  // Like a request, it fails if the storage cannot read a block.
  if (instance.isDisturbed && error.name === 'InternalServerError' && error.cause?.reason !== 'damaged') return;
  // A burst can leave no memory for its result.
  if (world.has.bursts && /^Not enough memory/.test(error.message)) return;
  if (instance.isAlive && !instance.needsReopening) world.report(`a live query failed: ${error.message}`, error);
}
