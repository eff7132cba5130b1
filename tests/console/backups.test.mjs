// Backups, the past of a table, and tables that come back after they were deleted.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CreateBackupCommand,
  CreateTableCommand,
  DeleteTableCommand,
  DescribeContinuousBackupsCommand,
  DescribeTableCommand,
  DescribeTimeToLiveCommand,
  ListBackupsCommand,
  ListTagsOfResourceCommand,
  UpdateContinuousBackupsCommand,
  UpdateTimeToLiveCommand,
} from '@aws-sdk/client-dynamodb';
import { documents, documentsOf, open, press, serve, shot } from './support/console.mjs';
import { ask, column, rows, said, simpleTable } from './support/items.mjs';
import { asks, hold } from './support/late.mjs';

const create = async (TableName, more = {}) => {
  const request = {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  };
  await documents.send(new CreateTableCommand({ ...request, ...more }));
  await documents.put({ TableName, Item: { id: 'a', price: 3 } });
};
const priceIn = async (TableName) => (await documents.get({ TableName, Key: { id: 'a' }, ConsistentRead: true })).Item?.price;
const describe = async (TableName) => (await documents.send(new DescribeTableCommand({ TableName }))).Table;
const backupsOf = async (TableName) =>
  (await documents.send(new ListBackupsCommand({ TableName, BackupType: 'ALL' }))).BackupSummaries;
const recoveryOf = async (TableName) =>
  (await documents.send(new DescribeContinuousBackupsCommand({ TableName }))).ContinuousBackupsDescription
    .PointInTimeRecoveryDescription;
const recover = (TableName, RecoveryPeriodInDays) =>
  documents.send(
    new UpdateContinuousBackupsCommand({
      TableName,
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays },
    }),
  );
const told = (page, text) => page.getByTestId('notice').filter({ hasText: text }).waitFor();

test('Tables leads to the backups of deleted tables, also if no table is left', async (t) => {
  const from = await serve(t, '--memory');
  const client = documentsOf(from);
  for (const TableName of ['Gone', 'Kept']) {
    await client.send(new CreateTableCommand(simpleTable(TableName)));
    await client.send(new CreateBackupCommand({ TableName, BackupName: 'nightly' }));
  }
  await client.send(new DeleteTableCommand({ TableName: 'Gone' }));
  const page = await open('/tables', { from });
  const deleted = page.getByRole('table', { name: 'Deleted tables' });
  await deleted.getByText('1 backup').waitFor();
  assert.deepEqual(await deleted.getByRole('link').allInnerTexts(), ['Gone']);
  await shot(page, 'tables-deleted');
  await client.send(new DeleteTableCommand({ TableName: 'Kept' }));
  await deleted.getByRole('link', { name: 'Kept' }).waitFor();
  await shot(page, 'tables-all-deleted');
  await deleted.getByRole('link', { name: 'Kept' }).click();
  await page.getByRole('button', { name: 'Restore nightly…' }).waitFor();
  await page.close();
});

test('a backup is made, restored into a new table, and deleted by the keyboard', async () => {
  await create('Fruit');
  const page = await open('/table/Fruit/backups');
  const name = page.getByLabel('Backup name');
  await name.fill('a b');
  await name.press('Enter');
  await page.getByRole('alert').filter({ hasText: 'Enter 3 to 255 characters' }).waitFor();
  // The name of the next one can be written before the answer is there.
  const late = await hold(page, asks('CreateBackup'));
  await name.fill('before-import');
  await name.press('Enter');
  await late.asked;
  await name.fill('next');
  late.release();
  await told(page, 'Created the backup before-import of Fruit');
  assert.equal(await name.inputValue(), 'next');
  await documents.put({ TableName: 'Fruit', Item: { id: 'a', price: 5 } });

  await press(page, 'Restore before-import…');
  const target = page.getByRole('dialog').getByLabel('New table');
  assert.equal(await target.inputValue(), 'Fruit-restored');
  assert.ok(await target.evaluate((field) => field === document.activeElement));
  await target.fill('Fruit');
  await target.press('Enter');
  await page.getByRole('alert').filter({ hasText: 'Table already exists: Fruit' }).waitFor();
  await target.fill('OldFruit');
  await target.press('Enter');
  await page.waitForURL(/#\/table\/OldFruit\/items/);
  await told(page, 'Restored OldFruit from the backup before-import');
  assert.deepEqual([await priceIn('OldFruit'), await priceIn('Fruit')], [3, 5]);

  await page.goBack();
  await press(page, 'Delete before-import…');
  await page.getByRole('dialog').getByText('This cannot be undone.').waitFor();
  await press(page, 'Delete backup');
  await page.getByText('No backups.').waitFor();
  assert.deepEqual(await backupsOf('Fruit'), []);
  await page.close();
});

test('recovery is switched on with its period, and off', async () => {
  await create('Recovered');
  const page = await open('/table/Recovered/backups');
  const days = page.getByLabel('Recovery period (days)');
  await page.getByRole('button', { name: 'Turn on', disabled: false }).waitFor();
  await page.getByRole('button', { name: 'Create backup' }).click();
  await page.getByRole('alert').filter({ hasText: 'Enter 3 to 255 characters' }).waitFor();
  await days.fill('99');
  await days.press('Enter');
  await page.getByRole('alert').filter({ hasText: 'Enter a whole number from 1 to 35' }).waitFor();
  await days.fill('7');
  await days.press('Enter');
  await page.getByRole('heading', { name: '(PITR): on, 7 days' }).waitFor();
  assert.equal((await recoveryOf('Recovered')).RecoveryPeriodInDays, 7);
  await page.getByText('the only restore point is the time when PITR was turned on').waitFor();

  // The last five minutes cannot be restored, and AWS says what can.
  await page.getByLabel('Date and time').fill('2020-01-01T00:00:01');
  await press(page, 'Restore to Recovered-restored');
  await page.getByRole('alert').filter({ hasText: 'must be within EarliestRestorableDateTime' }).waitFor();

  await press(page, 'Turn off…');
  await press(page, 'Turn off');
  await page.getByRole('heading', { name: 'Point-in-time recovery (PITR): off' }).waitFor();
  assert.equal((await recoveryOf('Recovered')).PointInTimeRecoveryStatus, 'DISABLED');
  await page.close();
});

test('a period that is written before the page knows the present one stays', async () => {
  await create('Slow');
  await recover('Slow', 9);
  let late;
  const page = await open('/table/Slow/backups', {
    preparation: async (one) => {
      late = await hold(one, asks('DescribeContinuousBackups'));
    },
  });
  await late.asked;
  await page.getByLabel('Recovery period (days)').fill('12');
  late.release();
  await press(page, 'Save period');
  await page.getByRole('heading', { name: '(PITR): on, 12 days' }).waitFor();
  await page.close();
});

test('a table in the browser goes back to a minute that arrow keys have chosen', async () => {
  const page = await open('/create?name=Fruit', { kind: 'browser', preparation: (page) => page.clock.install() });
  const insert = async (id) => {
    await page.getByRole('link', { name: 'Items', exact: true }).click();
    await ask(page, `INSERT INTO "Fruit" VALUE {'id': '${id}'}`);
    await said(page, /Done/);
  };
  await press(page, 'Create table');
  await page.waitForURL(/#\/table\/Fruit\/items/);
  await insert('fig');
  await page.getByRole('link', { name: 'Backups' }).click();
  await press(page, 'Turn on');
  await page.getByText('the only restore point is the time when PITR was turned on').waitFor();
  await page.clock.fastForward('10:00');
  await insert('plum');
  await page.clock.fastForward('10:00');

  await page.getByRole('link', { name: 'Backups' }).click();
  const slider = page.getByRole('slider', { name: 'Restore time' });
  await slider.focus();
  // A view of the region that was on its way when the clock jumped is replaced by the next one.
  await page.getByText('5 minutes ago', { exact: true }).waitFor();
  // The last moment follows the time until another one is chosen.
  await page.keyboard.press('ArrowLeft');
  const [chosen, words] = [Number(await slider.inputValue()), await slider.getAttribute('aria-valuetext')];
  assert.match(words, /^\d+ \w+ \d{4}, \d\d:\d\d:\d\d, 6 minutes ago$/);
  for (let minute = 0; minute < 7; minute += 1) await page.keyboard.press('ArrowLeft');
  await page.keyboard.press('Shift+ArrowRight');
  assert.equal(Number(await slider.inputValue()), chosen - 7 * 60 + 1);
  await shot(page, 'backups');
  await press(page, 'Restore to Fruit-restored');
  await page.waitForURL(/#\/table\/Fruit-restored\/items/);
  await rows(page).first().waitFor();
  assert.deepEqual(await column(page, 'id'), ['fig']);
  await page.close();
});

test('a deleted table comes back with what a restore drops', async () => {
  const TableName = 'Returning';
  const stream = { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' };
  const Tags = [{ Key: 'team', Value: 'films' }];
  await create(TableName, { StreamSpecification: stream, Tags });
  await documents.send(
    new UpdateTimeToLiveCommand({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } }),
  );
  await recover(TableName, 9);
  const page = await open(`/table/${TableName}/settings`);
  await press(page, 'Delete table…');
  await page.getByRole('dialog').getByLabel('Create a backup first').check();
  await page.getByRole('dialog').getByRole('textbox').fill(TableName);
  await page.keyboard.press('Enter');
  await told(page, 'Deleted Returning and its 1 item');
  await assert.rejects(describe(TableName), { name: 'ResourceNotFoundException' });

  await page.keyboard.press('Control+z');
  await told(page, 'Restored Returning');
  await page.waitForURL(/#\/table\/Returning\/items/);
  assert.equal(await priceIn(TableName), 3);
  const table = await describe(TableName);
  assert.deepEqual(table.StreamSpecification, stream);
  assert.deepEqual((await documents.send(new ListTagsOfResourceCommand({ ResourceArn: table.TableArn }))).Tags, Tags);
  const { TimeToLiveDescription } = await documents.send(new DescribeTimeToLiveCommand({ TableName }));
  assert.deepEqual(TimeToLiveDescription, { AttributeName: 'expires', TimeToLiveStatus: 'ENABLED' });
  assert.equal((await recoveryOf(TableName)).RecoveryPeriodInDays, 9);
  assert.ok(
    (await backupsOf(TableName)).some(({ BackupName }) => BackupName === 'before-deletion'),
    'Undo keeps the backup',
  );
  await page.close();
});

test('the backup of a table that is gone is found by name', async () => {
  await create('Gone');
  await recover('Gone', 35);
  await documents.send(new DeleteTableCommand({ TableName: 'Gone' }));
  const page = await open('/region');
  await page.keyboard.press('Control+k');
  await page.getByRole('combobox', { name: 'Search or run a command' }).fill('gone');
  await page.getByRole('option', { name: 'Gone: Restore from backup' }).waitFor();
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'Backups of Gone' }).waitFor();
  await page.getByText('system backup, expires').waitFor();
  await shot(page, 'backup-of-gone');
  await press(page, 'Restore Gone$DeletedTableBackup…');
  assert.equal(await page.getByRole('textbox', { name: 'New table name' }).inputValue(), 'Gone');
  await press(page, 'Restore to Gone');
  await page.waitForURL(/#\/table\/Gone\/items/);
  assert.equal(await priceIn('Gone'), 3);
  await page.close();
});
