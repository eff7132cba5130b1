// The calendar of tests/js/budgets/aging in workerd, on a shifted clock, with an upgrade that fails and is repaired.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { readList } from '../../js/budgets/aging/application.mjs';
import { Calendar, weeksOf } from '../../js/budgets/aging/calendar.mjs';
import { assertAtRest, assertErased, assertQuiet, describeWeek, excessesOf } from '../../js/budgets/aging/checks.mjs';
import { Observer } from '../../js/budgets/aging/observer.mjs';
import { DAY_MS, HOUR_MS } from '../../js/budgets/aging/time.mjs';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { bundle, here, startWorkerd, worker } from '../connect/workers.mjs';
import { WorkerdTenant } from './deployment.mjs';

const UPGRADE_DAY = 16;
const LEASES = 20;
const MALFORMED = 3;
const EXTENSION_SECONDS = (365 * DAY_MS) / 1_000;

/**
 * Version 2 extends the lifetime of 20 items, and throws at the fourth. The others expire during the outage. A release without `version`
 * then corrects that item. Returns what was logged.
 */
async function failAndRepairUpgrade(tenant, application) {
  const { doc, replica, observer } = tenant;
  const { length: earlierProblems } = observer.problems;
  const expires = Math.floor((tenant.now + HOUR_MS) / 1_000);
  const leases = Array.from({ length: LEASES }, (_, n) => ({ id: `lease ${10 + n}`, expires, extension: EXTENSION_SECONDS }));
  for (const lease of leases.with(MALFORMED, { ...leases[MALFORMED], extension: 'a year' })) await application.put(doc, lease);

  await tenant.change({ version: 2 });
  await assert.rejects(readList(doc), { name: 'ServiceUnavailable' });
  await application.put(replica.documentClient(), { id: 'written during the outage' });
  await assert.rejects(replica.sync.now(), { name: 'ServiceUnavailable' });
  await tenant.passTime(tenant.now + 2 * HOUR_MS);
  assert.deepEqual(
    (await tenant.send('status')).problems.map(({ code }) => code),
    ['upgradeFailed'],
  );

  await tenant.change({ version: undefined });
  await application.put(doc, leases[MALFORMED]);
  await tenant.passTime(tenant.now + HOUR_MS / 2);

  await tenant.change({ version: 2 });
  const items = await readList(doc);
  assert.deepEqual(
    leases.map(({ id }) => items.get(id)),
    leases.map(({ id }) => application.expect({ id, expires: expires + EXTENSION_SECONDS })),
  );
  return observer.problems.splice(earlierProblems);
}

test('a tenant with sync, TTL, onStream() and an archive lives for 90 days', async (t) => {
  const modules = await bundle({ entryPoints: [here('../aging/worker.mjs')] });
  const workerd = startWorkerd(worker(modules, ['Tenant']));
  const observer = new Observer();
  const tenant = new WorkerdTenant(workerd, observer);
  t.after(() => Promise.all([tenant.replica?.close(), workerd.dispose()]));
  for (const level of ['warn', 'error']) t.mock.method(console, level, observer.noteLog);
  await tenant.passTime(0);

  const calendar = new Calendar(tenant, observer);
  let duringUpgrade;
  const report = await calendar.play(weeksOf(90), async ({ day, part }) => {
    if (day === UPGRADE_DAY && part === 'morning') duringUpgrade = await failAndRepairUpgrade(tenant, calendar.application);
  });
  for (const line of report.weeks.map(describeWeek)) t.diagnostic(line);

  await t.test('no item or record is missing, the replica never reloads, and nothing else is logged', () =>
    assertQuiet(report),
  );
  await t.test('the upgrade logs only its failures', () => {
    assert.ok(duringUpgrade.length > 0);
    for (const line of duringUpgrade) assert.match(line, /upgrade to version 2 has failed/);
  });
  await t.test('the last week has at most 1.5 times the alarms and downloads of the second', () =>
    assert.deepEqual(excessesOf(report.weeks.at(-1), report.weeks[1]), []),
  );
  await t.test('the last idle week has no alarm', () => assertAtRest(report));
  await t.test('expired and deleted data is erased in time', () => assertErased(report));
  await t.test('the archive has every item', async () => {
    await tenant.send('flushArchive');
    const storage = new MemoryBucket(await tenant.archive());
    const copy = await Snowglobe.restore(
      { archive: { storage }, from: await tenant.send('id') },
      { storage: 'memory', clock: () => tenant.now },
    );
    t.after(() => copy.close());
    assert.deepEqual(await readList(copy.documentClient()), await readList(tenant.doc));
  });
});
