// The compiler checks the codes of the error reference. Its classes come from a list of modules, which could miss one.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { page } from '../../support/manual.mjs';

const ENTRIES = ['', '/kv', '/testing', '/connect', '/sync', '/sync/server', '/live', '/cloudflare/client'];

test('the error reference has a row for every exported error class', async () => {
  const text = await page('reference/errors');
  const modules = await Promise.all(ENTRIES.map((entry) => import(`snowglobe${entry}`)));
  const classes = modules.flatMap(Object.entries).filter(([, value]) => value?.prototype instanceof Error);
  const withoutRow = classes.map(([name]) => name).filter((name) => !text.includes(`\n| \`${name}\` |`));
  assert.deepEqual(new Set(withoutRow), new Set(['DynamoDBServiceException']));
});
