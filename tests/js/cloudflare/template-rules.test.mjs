// ../template/rules.mjs in a simulated Durable Object, where each opening is a deployment.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { attribute } from '../../support/definitions.mjs';
import { ids, NOTES, put } from '../../support/life-cycle.mjs';
import { load } from '../support/compiled.mjs';
import { expiring, testRules } from '../template/rules.mjs';
import { SimulatedBucket } from './archive-support.mjs';
import { SimulatedNamespace } from './simulated-namespace.mjs';
import { time } from './simulated-object.mjs';

const { digestOf } = await load('integrations/cloudflare/object/schema.js');
const { templateKey } = await load('database/storage/keys.js');

class ObjectHost {
  tenant = new SimulatedNamespace({});

  get now() {
    return time.now;
  }

  async open({ template, ...options }) {
    const { tenant } = this;
    await tenant.deploy({ template, options });
    const run = (work) => tenant.wait(work(tenant.db));
    await run((db) => db.listTables({}));
    return { run, close: async () => {} };
  }

  skip(ms) {
    time.now += ms;
  }

  pass(ms) {
    return this.tenant.root.advance(ms);
  }
}

testRules('an object', () => new ObjectHost());

const RETYPED = { ...NOTES, AttributeDefinitions: [attribute('id', 'N')] };

async function tenantWith(t, template, options = {}) {
  for (const method of ['warn', 'error']) t.mock.method(console, method, () => {});
  const tenant = new SimulatedNamespace({ template, options });
  await tenant.wait(put(tenant.db, 'a', { expires: Math.floor(time.now / 1_000) + 600 }));
  return tenant;
}

/** As 0.8.0 does, whatever the differences. */
async function deployWithDigest(tenant, template) {
  tenant.root.disk.values.set(templateKey('snowglobe'), await digestOf(template));
  await tenant.deploy({ template });
}

test('a matching digest hides no removed TTL, other key or unknown field', async (t) => {
  const tenant = await tenantWith(t, expiring());
  await deployWithDigest(tenant, NOTES);
  await tenant.root.advance(3_600_000);
  assert.deepEqual(await tenant.wait(ids(tenant.db)), ['a']);
  await tenant.root.advance(3 * 86_400_000);
  assert.equal(tenant.root.disk.alarm, undefined);
  await deployWithDigest(tenant, RETYPED);
  await assert.rejects(tenant.wait(ids(tenant.db)), /primary key differs/);
  await tenant.deploy({ template: NOTES });
  await deployWithDigest(tenant, { ...NOTES, DeletionProtection: true });
  await assert.rejects(tenant.wait(ids(tenant.db)), /unknown or malformed field DeletionProtection/);
});

test('with another key, an object has a status, and can be destroyed and restored', async (t) => {
  const tenant = await tenantWith(t, NOTES, { archive: { storage: new SimulatedBucket() } });
  const codes = async () => (await tenant.wait(tenant.db.status())).problems.map(({ code, severity }) => `${severity} ${code}`);
  await tenant.deploy({ template: RETYPED });
  await assert.rejects(tenant.wait(ids(tenant.db)), { name: 'ServiceUnavailable', message: /primary key differs/ });
  assert.deepEqual(await codes(), ['critical keyDiffers']);
  await tenant.inside(tenant.root, (host) => host.destroy());
  await tenant.wait(tenant.db.restore());
  await tenant.root.advance(5_000);
  await assert.rejects(tenant.wait(ids(tenant.db)), /primary key differs/);
  await tenant.deploy({ template: NOTES });
  assert.deepEqual([await tenant.wait(ids(tenant.db)), await codes()], [['a'], []]);
});
