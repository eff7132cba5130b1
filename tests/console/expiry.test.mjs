// Time to live: which items go next, and which never will.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CreateTableCommand,
  DescribeTimeToLiveCommand,
  ListBackupsCommand,
  RestoreTableFromBackupCommand,
  waitUntilTableExists,
} from '@aws-sdk/client-dynamodb';
import { documents, open, press, shot } from './support/console.mjs';
import { simpleTable } from './support/items.mjs';
import { asks } from './support/late.mjs';

const TableName = 'Session';
const DAY = 24 * 60 * 60;

test('the preview follows writes, and the passing of time', async (t) => {
  const TableName = 'Token';
  const now = () => Math.floor(Date.now() / 1_000);
  await documents.send(new CreateTableCommand(simpleTable(TableName)));
  await documents.put({ TableName, Item: { id: 'removed', expires: now() + DAY } });
  const page = await open(`/table/${TableName}/expiry`);
  t.after(() => page.close());
  await page.getByLabel('TTL attribute').fill('expires');
  await page.getByRole('link', { name: 'removed' }).waitFor();
  await documents.delete({ TableName, Key: { id: 'removed' } });
  await documents.put({ TableName, Item: { id: 'brief', expires: now() + 3 } });
  await page
    .locator('.fates')
    .filter({ hasText: /^1expired: deleted as soon as TTL is on$/ })
    .waitFor();
  assert.equal(await page.getByRole('table', { name: 'Next to expire' }).count(), 0);
});

test('TTL has a preview, and is turned on only after a confirmation and the chosen backup', async () => {
  const now = Math.floor(Date.now() / 1_000);
  await documents.send(
    new CreateTableCommand({
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    }),
  );
  const expires = {
    soon: now + 2.5 * DAY,
    later: now + 40 * DAY,
    gone: now - DAY,
    milliseconds: (now + DAY) * 1_000,
    text: '2030-01-01',
    old: now - 6 * 365 * DAY,
    stays: undefined,
  };
  for (const [id, time] of Object.entries(expires)) {
    await documents.put({ TableName, Item: time === undefined ? { id } : { id, expires: time } });
  }
  let letTell;
  const mayTell = new Promise((resolve) => {
    letTell = resolve;
  });
  const page = await open(`/table/${TableName}/expiry`, {
    preparation: (one) =>
      one.route('**/_snowglobe/watch', async (route) => {
        await mayTell;
        await route.continue();
      }),
  });
  await page.getByLabel('TTL attribute').fill('expires');
  await page.getByLabel('TTL attribute').press('Tab');
  await page.getByRole('heading', { name: 'Preview' }).waitFor();
  // The region may tell its time late.
  letTell();
  await page.getByText('Scanned all 7 items').waitFor();
  const fates = await page.locator('.fates li').allInnerTexts();
  for (const [fate, n] of [
    [/expiring in the future/, 2],
    [/deleted as soon as TTL is on/, 1],
    [/milliseconds in expires.*Divide by 1,000/, 1],
    [/expires is not a Number/, 1],
    [/more than five years ago/, 1],
    [/without expires/, 1],
  ]) {
    assert.ok(
      fates.some((text) => fate.test(text) && text.startsWith(String(n))),
      `${fate}: ${fates}`,
    );
  }
  const next = page.getByRole('table', { name: 'Next to expire' }).getByRole('row');
  assert.deepEqual(await next.getByRole('rowheader').allInnerTexts(), ['soon', 'later']);
  assert.match(await next.first().innerText(), /in 2 days/);
  await shot(page, 'expiry');

  const setting = async () => (await documents.send(new DescribeTimeToLiveCommand({ TableName }))).TimeToLiveDescription;
  const dialog = page.getByRole('dialog', { name: 'Turn on TTL for Session?' });
  const confirm = async (name) => {
    await dialog.getByRole('textbox').fill(name);
    await page.keyboard.press('Enter');
  };
  await press(page, 'Turn on…');
  await dialog.getByText('Already expired: 1 item of 7.').waitFor();
  await shot(page, 'expiry-confirm');
  await confirm('session');
  await dialog.getByText('The name does not match Session.').waitFor();

  await dialog.getByLabel('Create a backup first').check();
  const json = { __type: '#LimitExceededException', message: 'Too many backups' };
  await page.route('**/', (route) =>
    asks('CreateBackup')(route.request()) ? route.fulfill({ status: 400, json }) : route.fallback(),
  );
  await confirm(TableName);
  await dialog.getByText('Nothing was changed, because the backup failed.').waitFor();
  await press(page, 'Cancel');
  await page.unroute('**/');
  assert.equal((await setting()).TimeToLiveStatus, 'DISABLED');

  await press(page, 'Turn on…');
  await dialog.getByLabel('Create a backup first').check();
  await confirm(TableName);
  await page.getByRole('heading', { name: 'Time to Live (TTL): on' }).waitFor();
  assert.deepEqual(await setting(), { AttributeName: 'expires', TimeToLiveStatus: 'ENABLED' });
  const { BackupSummaries } = await documents.send(new ListBackupsCommand({ TableName }));
  assert.deepEqual(
    BackupSummaries.map(({ BackupName }) => BackupName),
    ['before-ttl'],
  );
  await documents.send(
    new RestoreTableFromBackupCommand({ BackupArn: BackupSummaries[0].BackupArn, TargetTableName: 'Before' }),
  );
  await waitUntilTableExists({ client: documents, maxWaitTime: 120, minDelay: 0.1, maxDelay: 1 }, { TableName: 'Before' });
  assert.equal((await documents.scan({ TableName: 'Before' })).Count, 7);

  // AWS takes one such change in an hour, and says so.
  await page.getByRole('button', { name: 'Turn off' }).click();
  await page.getByRole('alert').filter({ hasText: 'modified multiple times within a fixed interval' }).waitFor();
  await page.close();
});
