// The packed package in Cloudflare's runtime, bundled as their tools bundle it: in a Worker, and in a Durable Object whose storage keeps the
// database.

import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { storageTests } from 'snowglobe/testing';
import { packedProject } from '../support/packed.mjs';
import { bundleWorker } from '../support/workerd.mjs';
import { EXPECTED } from './smoke.mjs';

const WORKER = `
import { DurableObject } from 'cloudflare:workers';
// By name, so that the bundler may leave out what it takes for unused.
import { DurableObjectStorage, Snowglobe } from 'snowglobe';
import { storageTests } from 'snowglobe/testing';
import { life, smoke } from './smoke.mjs';

export class Region extends DurableObject {
  async fetch() {
    return Response.json(await life({ Snowglobe }, new DurableObjectStorage(this.ctx.storage)));
  }
}

/** Runs one of the tests for storages. */
export class Tested extends DurableObject {
  async fetch(request) {
    const { name } = await request.json();
    const tests = storageTests(() => new DurableObjectStorage(this.ctx.storage));
    await tests.find((test) => test.name === name).run();
    return Response.json('passed');
  }
}

const TableName = 'Movie';

/** A database that is never closed. Each request writes 20 items, one after the other; '/abort' ends the object at once. */
export class Shop extends DurableObject {
  async fetch(request) {
    if (new URL(request.url).pathname === '/shop/abort') this.ctx.abort('ended by the test');
    this.db ??= Snowglobe.open({ storage: new DurableObjectStorage(this.ctx.storage) });
    const db = await this.db;
    const doc = db.documentClient();
    const { TableNames } = await db.listTables();
    if (TableNames.length === 0) {
      await db.createTable({
        TableName,
        BillingMode: 'PAY_PER_REQUEST',
        AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
        KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      });
    }
    const { Count } = await doc.scan({ TableName });
    for (let id = Count; id < Count + 20; id += 1) await doc.put({ TableName, Item: { id } });
    return Response.json(Count);
  }
}

export default {
  async fetch(request, env) {
    try {
      const { pathname } = new URL(request.url);
      if (pathname === '/smoke') return Response.json(await smoke({ Snowglobe }));
      const [, first] = pathname.split('/');
      if (first === 'tested') return await env.TESTED.get(env.TESTED.idFromName('one')).fetch(request);
      if (first === 'shop') return await env.SHOP.get(env.SHOP.idFromName('one')).fetch(request);
      const id = env.REGION.idFromName(pathname);
      return await env.REGION.get(id).fetch(request);
    } catch (error) {
      return new Response(String(error?.stack ?? error), { status: 500 });
    }
  },
};
`;

describe('workerd', () => {
  let packed;
  let modules;
  let Miniflare;
  before(async () => {
    ({ Miniflare } = await import('./miniflare.mjs'));
    packed = await packedProject();
    const entry = join(packed.project, 'worker.mjs');
    await writeFile(entry, WORKER);
    modules = await bundleWorker(entry, packed.project);
    await mkdir(join(packed.project, 'objects'));
  });
  after(() => packed.remove());

  /** Runs the worker for as long as `use` takes. */
  async function worker(useSQLite, use, compatibilityDate = '2025-09-01') {
    const miniflare = new Miniflare({
      modules,
      // Miniflare would download sample data for `request.cf`.
      cf: false,
      compatibilityDate,
      durableObjects: {
        REGION: { className: 'Region', useSQLite },
        SHOP: { className: 'Shop', useSQLite },
        TESTED: { className: 'Tested', useSQLite },
      },
      resourcePersistencePath: join(packed.project, 'objects', String(useSQLite)),
    });
    try {
      return await use(async (path, body) => {
        const request = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
        const response = await miniflare.dispatchFetch(`http://worker${path}`, request);
        const text = await response.text();
        assert.equal(response.status, 200, text);
        return JSON.parse(text);
      });
    } finally {
      await miniflare.dispose();
    }
  }

  test('a Worker runs the whole program, twice in one instance', async () => {
    await worker(true, async (get) => {
      assert.deepEqual(await get('/smoke'), EXPECTED);
      assert.deepEqual(await get('/smoke'), EXPECTED);
    });
  });

  test('the oldest compatibility date does', async () => {
    await worker(true, async (get) => assert.deepEqual(await get('/smoke'), EXPECTED), '2025-05-05');
  });

  test('an earlier compatibility date is rejected at start-up', async () => {
    await assert.rejects(
      worker(true, (get) => get('/smoke'), '2025-05-04'),
      /requires a compatibility_date of 2025-05-05/,
    );
  });

  for (const useSQLite of [true, false]) {
    test(`a Durable Object ${useSQLite ? 'with' : 'without'} SQLite keeps its database over a restart, and objects share nothing`, async () => {
      await worker(useSQLite, async (get) => {
        assert.deepEqual(await get('/one'), { count: 0, first: 30 });
        assert.deepEqual(await get('/two'), { count: 0, first: 30 });
        assert.deepEqual(await get('/one'), { count: 30, first: 30 });
      });
      await worker(useSQLite, async (get) => {
        assert.deepEqual(await get('/one'), { count: 60, first: 30 });
        assert.deepEqual(await get('/two'), { count: 30, first: 30 });
      });
    });

    test(`what a Durable Object ${useSQLite ? 'with' : 'without'} SQLite has answered is there after it was ended at any time`, async () => {
      await worker(useSQLite, async (get) => {
        assert.equal(await get('/shop'), 0);
        await assert.rejects(get('/shop/abort'), /ended by the test/);
        assert.equal(await get('/shop'), 20);
      });
      await worker(useSQLite, async (get) => assert.equal(await get('/shop'), 40));
    });

    test(`a Durable Object's storage ${useSQLite ? 'with' : 'without'} SQLite passes the tests for storages`, async (t) => {
      await worker(useSQLite, async (get) => {
        for (const { name } of storageTests())
          await t.test(name, async () => assert.equal(await get('/tested', { name }), 'passed'));
      });
    });
  }
});
