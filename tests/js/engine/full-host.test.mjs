// A host whose memory ends before the 4 GB that wasm can address. All databases of the process share it, whichever of them has filled it.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { fill, LARGE, openWithTable, TableName } from '../support/filling.mjs';

const MEGABYTE = 2 ** 20;
const HOST_BYTES = 256 * MEGABYTE;
setFlagsFromString(`--wasm-max-mem-pages=${HOST_BYTES / 2 ** 16}`);
const { Snowglobe } = await import('snowglobe');

const open = (options) => openWithTable(Snowglobe, options);

describe("the end of the host's memory", () => {
  let bounded;
  let other;
  before(async () => {
    bounded = await open({ memoryLimitBytes: HOST_BYTES });
    other = await open();
  });
  after(() => Promise.all([bounded.close(), other.close()]));

  test('is found by a database that meets a memory which another has filled', async () => {
    assert.equal((await fill(bounded.documentClient(), LARGE)).error.name, 'ServiceUnavailable');
    const { count, error } = await fill(other.documentClient(), LARGE);
    assert.equal(error.name, 'ServiceUnavailable');
    assert.match(error.message, /share 2\d\d MB/);
    assert.ok(count > 20, `${count} items`);
  });

  test('is known to a database that is opened then', async () => {
    const late = await open();
    const { count, error } = await fill(late.documentClient(), LARGE);
    assert.equal(error.name, 'ServiceUnavailable');
    assert.ok(count < 5, `${count} items`);
    await late.close();
    const { Item } = await other.documentClient().get({ TableName, Key: { id: 1 } });
    assert.equal(Item.text, LARGE);
  });

  test('rejects a response that does not fit, instead of trapping', async () => {
    const Statements = Array.from({ length: 25 }, (_, id) => ({ Statement: `SELECT * FROM "${TableName}" WHERE id = ${id}` }));
    const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.BatchExecuteStatement' };
    const response = await other.fetch('http://localhost/', { method: 'POST', headers, body: JSON.stringify({ Statements }) });
    assert.equal(response.status, 503);
  });

  test('leaves room to read and to delete, and what is deleted makes room', async () => {
    assert.ok((await bounded.documentClient().scan({ TableName })).Items.length >= 2);
    for (let id = 0; id < 100; id += 1) await bounded.documentClient().delete({ TableName, Key: { id } });
    const late = await open();
    const { count, error } = await fill(late.documentClient(), LARGE);
    assert.equal(error.name, 'ServiceUnavailable');
    assert.ok(count > 20, `${count} items`);
    await late.close();
  });
});
