// The AWS SDK's version 2 in a page, against `snowglobe serve`: it checks each answer against its checksum, and the browser has unpacked it.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { after, before, describe, test } from 'node:test';
import { launchLightChromium } from '../support/chromium.mjs';
import { startServer } from '../support/server.mjs';

const sdk = createRequire(import.meta.url).resolve('aws-sdk/dist/aws-sdk.min.js');

describe('the version 2 SDK in a page', () => {
  let server;
  let browser;
  before(async () => {
    server = await startServer('--memory', '--cors', '*');
    browser = await launchLightChromium();
  });
  after(async () => {
    await browser?.close();
    await server?.stop();
  });

  for (const origin of ['another origin', "the server's own origin"]) {
    test(`a long answer is believed by a page of ${origin}`, async () => {
      const page = await browser.context.newPage();
      if (origin !== 'another origin') await page.goto(`${server.endpoint}/`);
      await page.addScriptTag({ path: sdk });
      const length = await page.evaluate(
        async ([endpoint, TableName]) => {
          const keys = { region: 'local-1', accessKeyId: 'page', secretAccessKey: 'page' };
          const dynamo = new globalThis.AWS.DynamoDB({ endpoint, ...keys, maxRetries: 0 });
          await dynamo
            .createTable({
              TableName,
              BillingMode: 'PAY_PER_REQUEST',
              AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
              KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
            })
            .promise();
          const Item = { id: { S: 'long' }, text: { S: 'long '.repeat(10_000) } };
          await dynamo.putItem({ TableName, Item }).promise();
          const { Items } = await dynamo.scan({ TableName }).promise();
          return Items[0].text.S.length;
        },
        [server.endpoint, origin === 'another origin' ? 'Other' : 'Own'],
      );
      assert.equal(length, 50_000);
      await page.close();
    });
  }
});
