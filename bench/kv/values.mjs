// The cost of converting values, in memory: each case beside the least that the same job could take.

import { Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { duration, printTable, printTarget, ratio } from '../report.mjs';
import { measure } from '../rounds.mjs';

const WARM_UP_ROUNDS = 20;
const { TableName } = kvTable;
const records = Array.from({ length: 500 }, (_, id) => ({
  id,
  name: `User ${id}`,
  isActive: true,
  roles: ['reader'],
  score: id / 8,
}));
const bytes = Uint8Array.from({ length: 100_000 }, (_, at) => at * 31);

/** By title: the call, its baseline, and the highest ratio of their times. */
async function casesOf(db) {
  const [kv, doc] = [openKv(db), db.documentClient()];
  // Both take 120,000 bytes in JSON.
  const escaped = { control: '\u0001'.repeat(20_000), short: '\n'.repeat(60_000) };
  const values = {
    bytes: { bytes },
    base64: { bytes: Buffer.from(bytes).toString('base64') },
    dated: { records, at: new Date(0) },
    undated: { records, at: 0 },
    ...escaped,
  };
  for (const [key, value] of Object.entries(values)) await kv.set(key, value);
  const overHttp = (key) => async () => {
    const body = JSON.stringify({ TableName, Key: { pk: { S: key }, sk: { S: key } } });
    const headers = { 'x-amz-target': 'DynamoDB_20120810.GetItem', 'content-type': 'application/x-amz-json-1.0' };
    return (await db.fetch(new Request('http://localhost/', { method: 'POST', headers, body }))).arrayBuffer();
  };
  return {
    'Get 100 KB of bytes in an object, against Base64 by hand': [
      () => kv.get('bytes'),
      async () => Buffer.from((await kv.get('base64')).bytes, 'base64'),
      4,
    ],
    'Get 500 records with a date, against none': [() => kv.get('dated'), () => kv.get('undated'), 1.7],
    'Set 500 records, against JSON and a put': [
      () => kv.set('records', records),
      () => doc.put({ TableName, Item: { pk: 'json', sk: 'json', doc: JSON.stringify(records) } }),
      3.5,
    ],
    'A response with control characters, against short escapes': [overHttp('control'), overHttp('short'), 1.2],
  };
}

export async function measureValues(rounds) {
  const db = await Snowglobe.open({ storage: 'memory', template: kvTable });
  const cases = Object.entries(await casesOf(db));
  const subjects = [0, 1].map((name) => ({
    name,
    operations: Object.fromEntries(cases.map(([title, calls]) => [title, calls[name]])),
  }));
  const titles = cases.map(([title]) => title);
  const results = await measure(subjects, titles, { rounds: WARM_UP_ROUNDS + rounds, warmUp: WARM_UP_ROUNDS, burst: 10 });
  await db.close();
  const timesOf = (title) => [0, 1].map((name) => results[name][title].median);
  printTable('Values of the key-value store', [
    ['', 'Time', 'Baseline'],
    ...titles.map((title) => [title, ...timesOf(title).map(duration)]),
  ]);
  for (const [title, [, , limit]] of cases) {
    const [time, baseline] = timesOf(title);
    printTarget(time / baseline <= limit, `${title}: ${ratio(time / baseline)}, target ${limit}×`);
  }
}
