// `snowglobe rehearse`, and its report as text and as a page.

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { runWarmCommand } from '../../support/warm-process.mjs';

const EVIL = `<script>alert("1")</script>'&amp;`;
const table = {
  TableName: 'Visits',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const plan = {
  tables: [table],
  items: { Visits: { bytes: 100_000, keys: 10, attributes: { id: `${EVIL}{key}` } } },
  load: [{ request: 'put', table: 'Visits', rate: 12, keys: 0.9 }],
  hours: 1,
  designs: { [EVIL]: {}, '\u001b[2Jplain': {} },
};

let folder;
before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'rehearse-'));
});
after(() => rm(folder, { recursive: true, force: true }));

async function rehearse(given, ...options) {
  const file = join(folder, 'plan.json');
  await writeFile(file, typeof given === 'string' ? given : JSON.stringify(given));
  const result = await runWarmCommand(['rehearse', file, '--requests', '1000', ...options]);
  if (result.code !== 0) throw Object.assign(new Error(result.stderr), result);
  return result;
}

test('the report is a text, and a page in which texts stay texts', async () => {
  const html = join(folder, 'report.html');
  const { stdout } = await rehearse(plan, '--html', html);
  assert.match(stdout, /^Hot 00:00-01:00: Visits, key '.*': 1,\d+ write units a second/m);
  assert.match(stdout, /^Throttled: [\d,]+ more writes than one partition serves, 00:00-01:00 /m);
  assert.ok(!stdout.includes('\u001b'));
  const page = await readFile(html, 'utf8');
  for (const text of [stdout, page]) assert.match(text, /Not priced.*data transfer/s);
  assert.ok(!/<script/i.test(page));
  assert.ok(page.includes('&#60;script&#62;alert(&#34;1&#34;)&#60;/script&#62;&#39;&#38;amp;0</b>'));
  // It needs nothing from elsewhere.
  assert.doesNotMatch(page, /(?:src|href)=|url\(|@import/);
});

test('the report is JSON, too', async () => {
  const { stdout } = await rehearse({ ...plan, designs: { one: {}, two: {} } }, '--json');
  const { designs, every } = JSON.parse(stdout);
  assert.deepEqual([designs.map(({ name }) => name), every], [['one', 'two'], 45]);
  assert.ok(designs[0].notPriced.includes('data transfer'));
});

test('what is wrong with a plan is told with its file', async () => {
  const failure = async (given, ...options) => {
    const { code, stderr } = await rehearse(given, ...options).then(assert.fail, (error) => error);
    return [code, stderr.replaceAll(folder, '')];
  };
  const hint = "\nTry 'snowglobe rehearse --help'.\n";
  const wrong = await failure({ ...plan, hours: 'all' });
  assert.deepEqual(wrong, [2, `snowglobe: /plan.json: hours is 'all'; it must be an integer from 1 to 168${hint}`]);
  const [code, said] = await failure('{ tables');
  assert.equal(code, 2);
  assert.match(said, /^snowglobe: \/plan\.json is not JSON: /);
  // That is found out before minutes of playing.
  const [, page] = await failure({ ...plan, hours: 'all' }, '--html', join(folder, 'none', 'report.html'));
  assert.match(page, /^snowglobe: \/none\/report\.html cannot be written: ENOENT/);
});
