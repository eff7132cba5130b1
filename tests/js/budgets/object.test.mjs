// What a request to a `SnowglobeObject` may cost. In workerd, each read of a clock is a call into the runtime.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runClients } from '../../../bench/clients.mjs';
import { item } from '../../../bench/documents.mjs';
import { TABLE, TABLE_DEFINITION } from '../../../bench/snowglobe-subject.mjs';
import { host } from '../model/host.mjs';
import { assertWithin, countPerRequest } from './budget.mjs';

const BUDGET = { 'clock reads': 4.1 };
const SAMPLES = 200;
/** A deadline has four timers in a row. */
const STEP_MS = 7_777;

let reads = 0;
// Before the package captures the clocks. The simulated host reads them too, which does not count.
for (const clock of [Date, performance]) {
  const { now } = clock;
  clock.now = () => {
    const [, , caller] = new Error().stack.split('\n');
    if (caller.includes('/target/js/')) reads += 1;
    return now();
  };
}
const { SimulatedNamespace } = await import('../cloudflare/simulated-namespace.mjs');

test('a lone put over RPC stays within its budget', async (t) => {
  const namespace = new SimulatedNamespace({ template: TABLE_DEFINITION });
  const putAll = (revision) =>
    namespace.wait(runClients(SAMPLES, 1, (n) => namespace.doc.put({ TableName: TABLE, Item: { ...item(n), revision } })));
  await putAll(0);
  assertWithin(
    t,
    await countPerRequest(
      () => ({ 'clock reads': reads }),
      SAMPLES,
      () => putAll(1),
    ),
    BUDGET,
  );
});

test('a put that the storage accepts at once sets no timer for its deadline', async (t) => {
  const namespace = new SimulatedNamespace({ template: TABLE_DEFINITION, options: { readTimeoutMs: 4 * STEP_MS } });
  const put = (n) => namespace.wait(namespace.doc.put({ TableName: TABLE, Item: item(n) }));
  const { mock } = t.mock.method(host, 'schedule');
  const deadlines = () => mock.calls.filter(({ arguments: [, ms] }) => ms === STEP_MS).length;
  await put(0);
  const ofLoad = deadlines();
  await runClients(10, 1, put);
  assert.ok(ofLoad > 0);
  assert.equal(deadlines(), ofLoad);
});
