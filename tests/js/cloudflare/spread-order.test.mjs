// Calls to one shard that are not awaited execute in call order, even if the shard has to wait in between.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, test } from 'node:test';
import { attribute, key } from '../../support/definitions.mjs';
import { PLAIN, range, Shop, TableName } from './spread-support.mjs';

const template = {
  ...PLAIN,
  AttributeDefinitions: [attribute('id', 'N'), attribute('line', 'N')],
  KeySchema: [key('id'), key('line', 'RANGE')],
};

function callsOf(doc, id) {
  const putOf = (line, more) => ({ TableName, Item: { id, line, ...more } });
  return {
    put: (line, more) => doc.put(putOf(line, more)),
    batch: (line, more) => doc.batchWrite({ RequestItems: { [TableName]: [{ PutRequest: { Item: { id, line, ...more } } }] } }),
    transact: (lines, more) => doc.transactWrite({ TransactItems: [lines].flat().map((line) => ({ Put: putOf(line, more) })) }),
    remove: (line) => doc.delete({ TableName, Key: { id, line } }),
    version: async (line) => (await doc.get({ TableName, Key: { id, line }, ConsistentRead: true })).Item?.version,
  };
}

const CALLERS = {
  'a connection': (shop, id, work) => shop.wait(work(callsOf(shop.doc, id))),
  'the object': (shop, id, work) => shop.inside(shop.root, ({ instance }) => work(callsOf(instance.db.documentClient(), id))),
};

for (const [name, caller] of Object.entries(CALLERS)) {
  /** `run(work)` passes the calls on one partition key, which the root owns. */
  async function spreadShop(options = {}) {
    const shop = new Shop({ template, options });
    await shop.put(range(0, 30), { line: 0 });
    assert.ok((await shop.settledShards()).length > 1);
    await shop.deploy({ splitBytes: 1e9 });
    const [{ id }] = (await shop.wait(shop.doc.scan({ TableName }))).Items;
    const run = (work) => caller(shop, id, work);
    await run(({ put }) => Promise.all([put(1, { version: 0 }), put(2, { version: 0 })]));
    return { shop, run };
  }

  const WAITS = {
    witness: async () => {
      const { shop, run } = await spreadShop();
      await shop.untilAsleep();
      return run;
    },
    storage: async () => {
      const { shop, run } = await spreadShop({ cacheBytes: 1 });
      await shop.inside(shop.root, ({ instance }) => instance.db.compact());
      shop.root.latency = () => 200;
      return run;
    },
  };

  describe(`calls of ${name}`, () => {
    for (const [wait, prepare] of Object.entries(WAITS)) {
      test(`a read sees a transaction that waits for the ${wait}`, async () => {
        const run = await prepare();
        const [, seen] = await run(({ transact, version }) => Promise.all([transact(1, { version: 1 }), version(1)]));
        assert.equal(seen, 1);
      });

      test(`a put follows transactions that wait for the ${wait}`, async () => {
        const run = await prepare();
        await run(({ transact, put }) =>
          Promise.all([transact(1, { version: 1 }), transact([1, 2], { version: 2 }), put(2, { version: 3 })]),
        );
        assert.deepEqual(await run(({ version }) => Promise.all([version(1), version(2)])), [2, 3]);
      });
    }

    for (const write of ['put', 'batch', 'transact']) {
      test(`reads and deletions follow a ${write} that waits for the reserve`, async () => {
        const [{ run }, lines] = [await spreadShop(), range(10, 16)];
        const burst = ({ version, remove, [write]: send }) =>
          lines.map((line) => {
            const item = { version: line, data: randomBytes(200_000) };
            return Promise.all([send(line, item), version(line), send(-line, item), remove(-line)]);
          });
        const seen = (await run((calls) => Promise.all(burst(calls)))).map(([, read]) => read);
        const left = await run(({ version }) => Promise.all(lines.map((line) => version(-line))));
        assert.deepEqual({ seen, left: left.filter(Boolean) }, { seen: lines, left: [] });
      });
    }
  });
}
