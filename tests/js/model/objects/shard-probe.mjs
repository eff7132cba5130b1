// Items on all shards of a spread database that is at rest. They show which requests fail when one shard cannot be used.

import '../../cloudflare/simulated-isolate.mjs';
import { load } from '../../support/compiled.mjs';
import { tick } from '../register.mjs';
import { clientOf } from '../steps.mjs';

const { partitionHash } = await load('integrations/cloudflare/partition-hash.js');

function keyIn({ from, to }) {
  for (let number = 0; ; number += 1) {
    const hash = partitionHash([{ keyBytes: () => Buffer.from(`p${number}`) }]);
    if (from <= hash && hash <= to) return `p${number}`;
  }
}

export class ShardProbe {
  #world;
  #client;
  /** A key of each shard, by the name of its object. */
  #keys = new Map();

  constructor(world, instance) {
    this.#world = world;
    this.#client = clientOf(world, instance, world.table('Blobs'));
  }

  /** Writes to every shard, again if that causes a split. Reading the items then gives the client the whole map. */
  async write() {
    const { instance, region } = this.#client;
    for (;;) {
      const shards = await instance.must('list the shards', () => instance.db(region).shards());
      if (shards.length === this.#keys.size) break;
      this.#keys = new Map(shards.map((shard) => [shard.name, keyIn(shard)]));
      for (const id of this.#keys.values()) await this.#client.batch([id], 0);
      await this.#world.deployment.quiesce();
    }
    for (const id of this.#keys.values()) await this.#read(id);
    // A shard can also begin a split when these requests wake it.
    if (this.#world.deployment.namespace.stored.length === this.#keys.size) return;
    await this.#world.deployment.quiesce();
    await this.write();
  }

  async #read(id) {
    const { instance, doc, table, region, TableName } = this.#client;
    const start = tick();
    const { Item } = await instance.must(`get ${id}`, () => doc.get({ TableName, Key: { id }, ConsistentRead: true }));
    table.read('a consistent read', region, id, Item, start);
  }

  /** Requests that need the object fail with its name and `reason`, and have no effect. The other shards serve their keys. */
  async expectUnavailable(object, reason) {
    const [world, name] = [this.#world, `${object.id}`];
    const { instance, doc, TableName } = this.#client;
    const Key = { id: this.#keys.get(name) };
    const requests = {
      get: { TableName, Key },
      delete: { TableName, Key },
      scan: { TableName, Select: 'COUNT', ExclusiveStartKey: Key },
      transactGet: { TransactItems: [...this.#keys.values()].map((id) => ({ Get: { TableName, Key: { id } } })) },
    };
    for (const [method, input] of Object.entries(requests)) {
      const send = () => doc[method](input);
      const { error } = await instance.request(`${method} on ${name}`, send, ['ServiceUnavailable', 'InternalServerError']);
      const isExplained = error?.message.includes(name) && error.message.includes(reason);
      world.check(isExplained, `${method} must fail with ${name} and "${reason}": ${error?.message ?? 'it has succeeded'}`);
    }
    for (const id of this.#keys.values()) if (id !== Key.id) await this.#read(id);
  }
}
