// Live queries and metrics of `snowglobe serve`, also for a region that asks for an access key.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { startServer } from '../../support/server.mjs';

const TABLE = {
  TableName: 'Fruit',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};

async function serve(t, ...options) {
  const server = await startServer(...options);
  t.after(() => server.stop());
  return server;
}

const clientOf = (endpoint) =>
  new DynamoDB({ endpoint, region: 'local-1', credentials: { accessKeyId: 'test', secretAccessKey: 'test' } });

/** The events of an answer, one after another. */
async function* events(response) {
  let text = '';
  for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    const whole = text.split('\n\n');
    text = whole.pop();
    for (const event of whole) {
      const name = /^event: (.*)$/m.exec(event)?.[1];
      const data = /^data: (.*)$/m.exec(event)?.[1];
      if (data !== undefined) yield [name, JSON.parse(data)];
    }
  }
}
const ask = (endpoint, query, init) =>
  fetch(`${endpoint}/_snowglobe/live?${new URLSearchParams({ query: JSON.stringify(query) })}`, init);

describe('live queries over HTTP', () => {
  test('each event has the result, and a failure ends them', async (t) => {
    const { endpoint } = await serve(t, '--memory');
    const client = clientOf(endpoint);
    await client.createTable(TABLE);
    const response = await ask(endpoint, { TableName: 'Fruit' });
    assert.equal(response.headers.get('content-type'), 'text/event-stream');
    const heard = events(response);
    assert.deepEqual((await heard.next()).value, [undefined, { Items: [], Count: 0 }]);
    await client.putItem({ TableName: 'Fruit', Item: { id: { S: 'fig' } } });
    assert.deepEqual((await heard.next()).value, [undefined, { Items: [{ id: { S: 'fig' } }], Count: 1 }]);
    await client.deleteTable({ TableName: 'Fruit' });
    assert.deepEqual((await heard.next()).value, [
      'failed',
      { name: 'ResourceNotFoundException', message: 'Requested resource not found' },
    ]);
    assert.equal((await heard.next()).done, true);
    // In the server, this error has a hint.
    const [, rejection] = (await events(await ask(endpoint, { TableName: 'Fruit' })).next()).value;
    assert.deepEqual(rejection, { name: 'ResourceNotFoundException', message: 'Requested resource not found' });
  });

  test('what is no query is refused, and so are pages of other sites', async (t) => {
    const { endpoint } = await serve(t, '--memory');
    for (const query of [undefined, 1, []]) assert.equal((await ask(endpoint, query)).status, 400);
    assert.equal((await fetch(`${endpoint}/_snowglobe/live`)).status, 400);
    assert.equal((await ask(endpoint, {}, { headers: { origin: 'http://elsewhere.example' } })).status, 403);
  });

  test('a region with access keys asks for one', async (t) => {
    const { endpoint } = await serve(t, '--memory', '--access-key', 'AKIAFIG:secret');
    const key = (text) => ({ headers: { authorization: `Basic ${btoa(text)}` } });
    for (const init of [undefined, key('AKIAFIG:wrong'), key('toString:x'), key('AKIAFIG')]) {
      assert.equal((await ask(endpoint, { TableName: 'Fruit' }, init)).status, 401);
      assert.equal((await fetch(`${endpoint}/metrics`, init)).status, 401);
    }
    assert.equal((await fetch(`${endpoint}/metrics`, key('AKIAFIG:secret'))).status, 200);
    const response = await ask(endpoint, { TableName: 'Fruit' }, key('AKIAFIG:secret'));
    assert.equal((await events(response).next()).value[0], 'failed');
  });
});
