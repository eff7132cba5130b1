// Everybody can use the console: axe finds nothing on any address, in light and dark, on a desk and on a phone.
// At the reduced scale, the views alternate between those variants.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UpdateTableCommand } from '@aws-sdk/client-dynamodb';
import { scaled } from '../support/scale.mjs';
import { VARIANTS, violationsIn } from './support/axe.mjs';
import { documents, open } from './support/console.mjs';

const film = encodeURIComponent(JSON.stringify({ year: { N: '1999' }, title: { S: 'The Matrix' } }));

/** What is looked at: an address, what says that it is there, and what is opened first. */
const VIEWS = {
  region: ['/region', (page) => page.getByRole('heading', { name: 'All replicas healthy' })],
  health: ['/health', (page) => page.getByRole('heading', { name: 'Healthy' })],
  metrics: ['/metrics', (page) => page.getByRole('heading').first()],
  requests: ['/requests', (page) => page.getByText('Recording')],
  buckets: ['/buckets', (page) => page.getByRole('heading', { name: 'Buckets', level: 1 })],
  items: ['/table/Movie/items', (page) => page.getByRole('grid')],
  'an item': [`/table/Movie/items?item=${film}`, (page) => page.getByRole('button', { name: /Save/ })],
  'keys and indexes': ['/table/Movie/keys', (page) => page.getByRole('columnheader', { name: 'distributor' })],
  stream: ['/table/Movie/stream', (page) => page.locator('.records > li').first()],
  expiry: ['/table/Movie/expiry', (page) => page.getByRole('button', { name: 'Turn on' })],
  backups: ['/table/Movie/backups', (page) => page.getByRole('button', { name: 'Turn on' })],
  capacity: [
    '/table/Movie/capacity?mode=provisioned',
    (page) => page.getByRole('slider', { name: 'Provisioned write capacity' }),
  ],
  settings: ['/table/Movie/settings', (page) => page.getByText('No tags')],
  'a new table': ['/create', (page) => page.getByRole('button', { name: 'Create table' })],
  'the tables': ['/tables', (page) => page.getByRole('heading', { name: 'Tables', level: 1 })],
  'the first run': ['/welcome', (page) => page.getByRole('figure', { name: 'Program' })],
  'a table that is not there': ['/table/Nowhere/items', (page) => page.getByText('There is no table Nowhere')],
  'the palette': ['/welcome', (page) => page.getByRole('option').first(), 'Control+k'],
  'the shortcuts': ['/welcome', (page) => page.getByRole('dialog'), '?'],
};

test('axe finds no fault', async (t) => {
  const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' };
  await documents.send(new UpdateTableCommand({ TableName: 'Movie', StreamSpecification }));
  await documents.update({
    TableName: 'Movie',
    Key: { year: 1999, title: 'The Matrix' },
    UpdateExpression: 'SET seen = :yes',
    ExpressionAttributeValues: { ':yes': true },
  });
  for (const [index, [name, [path, isThere, keys]]] of Object.entries(VIEWS).entries()) {
    await t.test(name, async () => {
      const page = await open(path);
      await page.emulateMedia({ reducedMotion: 'reduce' });
      if (keys !== undefined) {
        await page.locator('main h1').first().waitFor();
        await page.keyboard.press(keys);
      }
      await isThere(page).waitFor();
      const variants = scaled([VARIANTS[index % VARIANTS.length]], VARIANTS);
      // The grid has most of the page's elements, and is checked once.
      const faults = await violationsIn(page, name === 'an item' ? ['[role="grid"]'] : [], variants);
      await page.close();
      assert.deepEqual(faults, []);
    });
  }
});
