// Loads the sample over plain HTTP. The AWS SDK would take more CPU time than the server does.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import { movieSample } from '../../support/movie-sample.mjs';

const BATCH = 25;

/** The sample has only strings, numbers and maps. */
function marshall(value) {
  if (typeof value === 'string') return { S: value };
  if (typeof value === 'number') return { N: String(value) };
  return { M: Object.fromEntries(Object.entries(value).map(([name, field]) => [name, marshall(field)])) };
}

async function post(endpoint, operation, input) {
  const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `DynamoDB_20120810.${operation}` };
  const [response] = await once(request(endpoint, { method: 'POST', headers }).end(JSON.stringify(input)), 'response');
  const output = await json(response);
  assert.equal(response.statusCode, 200, JSON.stringify(output));
  return output;
}

/** Creates and fills the table. Returns the number of items. */
export async function postSample(endpoint) {
  const { table, items } = movieSample;
  await post(endpoint, 'CreateTable', table);
  for (let first = 0; first < items.length; first += BATCH) {
    const requests = items.slice(first, first + BATCH).map((item) => ({ PutRequest: { Item: marshall(item).M } }));
    const { UnprocessedItems } = await post(endpoint, 'BatchWriteItem', { RequestItems: { [table.TableName]: requests } });
    assert.deepEqual(UnprocessedItems, {});
  }
  return items.length;
}
