// Lambda environments that are frozen for good after one response leave a bounded log, and bounded garbage.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { generator } from '../support/random.mjs';
import { Lambda } from './hosts/compute.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { S3_URL, s3Fetch } from './hosts/services.mjs';

host.installImmediates();
const { S3Storage, Snowglobe } = await import('snowglobe');

/** Two such batches fill the log. */
const TEXT = incompressibleString(270_000);
const LOG_SLOTS = 2 + 1;

/** Returns the most keys of each kind. With `until`, each invocation lasts until its checkpoint writes a key of that kind. */
async function run(handler, { hasCallBudget = false, until } = {}) {
  const store = new ObjectStore(generator(1));
  const most = { slot: 0, segment: 0, draft: 0, head: 0 };
  for (let n = 0; n < 20; n += 1) {
    const [connection, lambda] = [store.connect(), new Lambda({ isShortLived: true, hasCallBudget: hasCallBudget && n > 0 })];
    const db = await lambda.invoke(async () => {
      const opened = await Snowglobe.open({
        storage: new S3Storage({ url: S3_URL, fetch: s3Fetch(connection) }),
        template: ID_TABLE,
      });
      await handler((text) =>
        opened.documentClient().put({ TableName: ID_TABLE.TableName, Item: { id: text.length, n, text } }),
      );
      if (until !== undefined) await reach(store, until);
      return opened;
    });
    await store.settle();
    for (const kind of Object.keys(most)) most[kind] = Math.max(most[kind], store.keys(`snowglobe/${kind}/`).length);
    db.on('storage', () => {});
    connection.isDead = true;
    lambda.stop();
    await db.close();
  }
  return most;
}

/** Resolves when a write of this kind of key is sent, or if none follows. */
function reach(store, kind) {
  return new Promise((resolve) => {
    store.faultOf = ({ key, isWrite }) => void (isWrite && key.includes(`/${kind}/`) && resolve());
    void host.sleep(1_000).then(resolve);
  });
}

function check(name, logs, ...args) {
  const bounded = ({ slot, segment, draft, head }) =>
    assert.ok(
      slot <= logs * LOG_SLOTS && segment <= 16 && draft <= 3 && head <= 4,
      JSON.stringify({ slot, segment, draft, head }),
    );
  test(name, () => host.until(run(...args).then(bounded)));
}

const twoWrites = (put) => put('').then(() => put(TEXT));

check('one write each, within the budget of S3 calls', 2, (put) => put(TEXT), { hasCallBudget: true });
check('a later write starts the checkpoint', 7, twoWrites);
check('frozen before the cleanup of the checkpoint', 7, twoWrites, { until: 'head' });
