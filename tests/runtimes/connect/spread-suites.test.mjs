// The API tests on spread databases. Each has four shards when a test gets it, and splits further as the test writes.
// By default only the files run whose requests span shards. `FILES=.` runs all, which takes minutes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defineSuites } from './suites.mjs';

const RESET_SHARE = Number(process.env.RESET_SHARE ?? 0.01);
const SPLIT_BYTES = Number(process.env.SPLIT_BYTES ?? 65_536);
const FILES =
  process.env.FILES ?? 'control-plane|index|query|scan|statements|transactions|vectors|order|libraries|capacity.txt|reads.txt';

const TRANSFERS = /A database with static spread does not support S3 (exports|imports)/;
/** The tests of features that a spread database rejects. */
const REJECTED = {
  'an export has the ExportType that was sent, and a token continues only its own kind of list': TRANSFERS,
  // It reads the body without checking the status.
  'ImportTable needs a ClientToken over HTTP, rejects warm throughput, and starts with counts of zero': /ProcessedItemCount/,
};

const counts = defineSuites({ RESET_SHARE, SPLIT_BYTES }, REJECTED, new RegExp(FILES));

test('the requests crossed shards', async (t) => {
  const { requests, resets, rpcs } = await counts();
  t.diagnostic(`${requests} requests, ${resets} resets, RPCs: ${JSON.stringify(rpcs)}`);
  assert.ok(rpcs.client - rpcs.root > requests / 10 && rpcs.peer > requests / 10);
});
