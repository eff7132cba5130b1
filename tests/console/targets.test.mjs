// What the console offers on each kind of target, and which requests it sends by itself.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CreateBackupCommand,
  CreateTableCommand,
  UpdateContinuousBackupsCommand,
  UpdateTableCommand,
  UpdateTimeToLiveCommand,
} from '@aws-sdk/client-dynamodb';
import { moviesTable } from '../../scripts/sample/movies.mjs';
import { startProxy } from '../support/console-proxy.mjs';
import { startServer } from '../support/server.mjs';
import { documents, documentsOf, newPage, open, press, server, shot } from './support/console.mjs';

const TableName = 'Movie';
const Key = { year: 1999, title: 'The Matrix' };
const ITEM = `/table/Movie/items?item=${encodeURIComponent('{"year":{"N":"1999"},"title":{"S":"The Matrix"}}')}`;
const UNAVAILABLE = 'This page is not available';
/** Each view, and a text that shows that it has loaded. */
const COMMON_VIEWS = {
  '/tables': 'ByGenre',
  '/health': 'No problems found',
  [ITEM]: 'DynamoDB JSON',
  '/table/Movie/keys': 'Not shown:',
  '/table/Movie/items?q=DELETE FROM Movie': 'modifies the table',
  '/table/Movie/stream': 'Newest first',
  '/table/Movie/expiry': 'Items by expiration time',
  '/table/Movie/backups': 'nightly',
  '/table/Movie/settings': 'No tags',
  '/table/None/items': 'There is no table',
};
const SERVER_VIEWS = {
  '/region?story=leader': 'All replicas healthy',
  '/requests': 'Recording',
  '/metrics': 'Turn on Contributor Insights',
  '/buckets': 'no buckets',
  '/table/Movie/capacity': 'On-demand',
  '/create': 'CreateTable request',
  '/welcome': 'Get started',
};

const operationOf = (request) => request.headers()['x-amz-target']?.split('.')[1];
const labels = (page, name) => page.getByRole('navigation', { name }).getByRole('link').allTextContents();

/** Collects the operations and the calls of `db.cluster` that a page sends. */
function recorder(sent) {
  return (page) =>
    page.on('request', (request) => {
      const operation = operationOf(request) ?? /_snowglobe\/(cluster\/\w+|status)/.exec(request.url())?.[1];
      if (operation !== undefined) sent.push({ ...request.postDataJSON(), operation });
    });
}

function writesIn(sent) {
  const reads = /^(Describe|List|Get|Scan$|Query$|SearchVectors$|SELECT |status$|cluster\/contributors$)/;
  return sent.filter(({ operation, Statement }) => !reads.test(Statement ?? operation)).map(({ operation }) => operation);
}

async function visit(page, path, text) {
  await page.evaluate(
    (hash) =>
      new Promise((done) => {
        addEventListener('hashchange', () => requestAnimationFrame(done), { once: true });
        location.hash = hash;
      }),
    path,
  );
  await page.locator('main').getByText(text).first().waitFor();
}

async function openProxy(t, args, preparation) {
  const { url } = await startProxy(t, server.endpoint, ['--access-key', 'a:b', '--region', 'local-1', ...args]);
  const page = await newPage(/status of 404/);
  t.after(() => page.close());
  await preparation(page);
  await page.goto(url);
  await page.getByRole('rowheader', { name: TableName }).waitFor();
  return page;
}

let configured;
/** Turns on every feature that has controls of its own. */
function configure() {
  const commands = [
    new UpdateTableCommand({ TableName, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } }),
    new UpdateTimeToLiveCommand({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } }),
    new UpdateContinuousBackupsCommand({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } }),
    new CreateBackupCommand({ TableName, BackupName: 'nightly' }),
  ];
  configured ??= commands.reduce((last, command) => last.then(() => documents.send(command)), Promise.resolve());
  return configured;
}

test('no view writes by itself, and destructive actions send only their own operations', async (t) => {
  await configure();
  await documents.send(new CreateTableCommand({ ...moviesTable, TableName: 'Plain' }));
  await documents.put({ TableName: 'Plain', Item: Key });
  const sent = [];
  const page = await open('', { preparation: recorder(sent) });
  t.after(() => page.close());
  await page.getByRole('button', { name: 'Inject faults' }).waitFor();
  for (const [path, text] of Object.entries({ ...COMMON_VIEWS, ...SERVER_VIEWS })) await visit(page, path, text);
  await visit(page, '/table/Plain/backups', '(PITR): off');
  await visit(page, '/table/Plain/stream', 'The stream is off');
  await page.getByRole('combobox').selectOption('NEW_IMAGE');
  await visit(page, '/table/Plain/expiry', '(TTL): off');
  assert.deepEqual(writesIn(sent), []);

  const confirm = async (button, notice) => {
    await press(page, button);
    await page.getByRole('dialog').getByRole('textbox').fill('Plain');
    await page.keyboard.press('Enter');
    await page.getByTestId('notice').getByText(notice).waitFor();
  };
  await page.getByLabel('TTL attribute').fill('expires');
  await confirm('Turn on…', 'Turned on TTL');
  await visit(page, '/table/Plain/items', 'The Matrix');
  await press(page, 'More actions');
  await confirm('Empty table…', 'Deleted 1 item');
  await visit(page, '/table/Plain/settings', 'No tags');
  await confirm('Delete table…', 'Deleted Plain');
  assert.deepEqual(writesIn(sent), ['UpdateTimeToLive', 'BatchWriteItem', 'DeleteTable']);
});

test('without fault injection, it opens on the tables and offers no faults', async (t) => {
  const from = await startServer('--memory');
  t.after(() => from.stop());
  await documentsOf(from).send(new CreateTableCommand(moviesTable));
  const page = await open('', { from });
  await page.getByRole('row', { name: 'Movie year Number title String ByGenre ByReleaseDate 0 0 bytes' }).waitFor();
  await visit(page, '/region', 'Fault injection is disabled');
  await shot(page, 'region-without-faults');
  await page.getByRole('button', { name: /^Movie, zone a/ }).click();
  await page.getByText('Replica ID').waitFor();
  const name = /Inject|Kill|Cut|outage|Reset/;
  assert.deepEqual(await page.getByRole('button', { name }).allTextContents(), []);
  await page.keyboard.press('Control+k');
  await page.getByRole('option').first().waitFor();
  assert.deepEqual(await page.getByRole('option', { name }).allTextContents(), []);
  await page.close();
});

test('a read-only endpoint gets no write controls, no polling and no long scans', async (t) => {
  await configure();
  const sent = [];
  const page = await openProxy(t, [], recorder(sent));
  assert.deepEqual(await labels(page, 'Views'), ['Tables', 'Health', 'Movie3,201']);
  const writeControls = page
    .locator('button, a, [role="option"], .shortcuts dt')
    .filter({ hasText: /Create |Delete|Save|Add |Turn o|Restore|Import|Empty|Duplicate|Undo/ })
    .or(page.getByLabel(/^(Delete|Remove|Create) /));
  // A timer that polls would be set while the view loads.
  await page.evaluate(() => {
    globalThis.timers = [];
    for (const name of ['setTimeout', 'setInterval']) {
      const set = globalThis[name];
      globalThis[name] = (task, ms) => {
        // The deadline of a request sends nothing.
        const isDeadline = String(task).includes('no response within');
        if (!isDeadline && (ms > 300 || name === 'setInterval')) globalThis.timers.push(`${location.hash} ${name} ${ms}`);
        return set(task, ms);
      };
    }
  });
  for (const [path, text] of Object.entries(COMMON_VIEWS)) {
    await visit(page, path, text);
    assert.deepEqual(await writeControls.allTextContents(), [], path);
  }
  assert.deepEqual(await page.evaluate(() => globalThis.timers), []);
  for (const path of Object.keys(SERVER_VIEWS)) await visit(page, path, UNAVAILABLE);

  await visit(page, ITEM, 'DynamoDB JSON');
  assert.equal(await page.locator('.drawer :is(:read-write, select)').count(), 0);
  await shot(page, 'read-only');
  for (const key of ['Delete', 'n', 'g', 'm', '?']) await page.getByRole('grid').press(key);
  await page.getByText('Move between cells').waitFor();
  assert.deepEqual(await writeControls.allTextContents(), []);
  assert.match(page.url(), /Matrix/);
  await page.keyboard.press('Escape');
  await press(page, 'Search or run a command');
  await page.getByRole('dialog').getByRole('combobox').fill('create');
  await page.getByRole('option', { name: 'Search all items' }).waitFor();
  assert.equal(await page.getByRole('dialog').getByRole('option').count(), 1);
  await page.keyboard.press('Escape');
  assert.deepEqual(
    sent.filter(({ operation, Limit }) => operation === 'Scan' && !(Limit <= 500)),
    [],
  );

  await visit(page, '/table/Movie/items?sort=imdbRating', 'Only these items are sorted');
  await page.getByText('1,750 of 3,201 scanned').waitFor();
  await press(page, 'Continue');
  await page.getByText('3,201 items').waitFor();
  await visit(page, '/table/Movie/expiry', 'consumes read capacity');
  await press(page, 'Scan');
  await page.getByText('Scanned all 3,201 items').waitFor();
  assert.deepEqual(writesIn(sent), []);
});

test('an endpoint with only part of the API has working tables, items and new stream records', async (t) => {
  await configure();
  await documents.put({ TableName, Item: { year: 1, title: 'Earlier' } });
  await documents.send(new CreateTableCommand({ ...moviesTable, TableName: 'Secret' }));
  const page = await openProxy(t, ['--write'], async (one) => {
    await one.route('**/_snowglobe/status', (route) => route.fulfill({ status: 404, json: {} }));
    await one.route('**/', (route) => {
      const request = route.request();
      const fail = (name) => route.fulfill({ status: 400, json: { __type: `#${name}` } });
      if (/Backup|Statement|TimeToLive|Tag|Vector/.test(operationOf(request))) return fail('UnknownOperationException');
      return request.postData()?.includes('Secret') ? fail('AccessDeniedException') : route.fallback();
    });
  });
  await page.getByText('Access to these tables is denied: Secret').waitFor();
  for (const path of ['/health', '/table/Movie/backups', '/table/Movie/expiry']) await visit(page, path, UNAVAILABLE);
  assert.deepEqual(await labels(page, 'Pages of Movie'), ['Items', 'Keys and indexes', 'Stream', 'Settings']);
  await visit(page, '/table/Movie/items?q=SELECT * FROM Movie', 'does not support PartiQL');

  await visit(page, '/table/Movie/stream', 'Newest first');
  await documents.put({ TableName, Item: { year: 1, title: 'Later' } });
  await press(page, 'Refresh');
  await page.getByText('1 · Later').waitFor();
  assert.equal(await page.locator('.records > li').count(), 1);
  await shot(page, 'stream-latest');
  await press(page, 'Read from the oldest record');
  await page.getByText('1 · Earlier').waitFor();

  await visit(page, '/create?name=Fresh', 'CreateTable request');
  await press(page, 'Create table');
  await page.getByRole('button', { name: 'Create item' }).click();
  await page.locator('.drawer textarea').first().fill('fig');
  await page.keyboard.press('Control+s');
  await page.getByRole('gridcell', { name: 'fig' }).waitFor();
  await page.getByRole('link', { name: 'Fresh 1' }).waitFor();
  await visit(page, '/table/Fresh/settings', 'Deletion protection');
  await press(page, 'Delete table…');
  await page.getByRole('dialog').getByRole('textbox').fill('Fresh');
  assert.equal(await page.getByLabel('Create a backup first').count(), 0);
  await page.keyboard.press('Enter');
  await page.getByText('Deleted Fresh and all its items').waitFor();
});
