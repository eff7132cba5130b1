// How `npm run docs:reference` finds and replaces stale pages. Lint runs it on the real ones.

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkPages, writePages } from '../../../scripts/reference/files.mjs';

test('changed, missing and obsolete pages fail the check until they are regenerated', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-reference-'));
  t.after(() => rmSync(folder, { recursive: true }));
  writePages(folder, { 'same.md': 'a\r\n', 'changed.md': 'b', 'api/obsolete.md': 'c' });
  writeFileSync(join(folder, 'written.md'), 'd');

  const pages = { 'same.md': 'a\n', 'changed.md': 'B', 'api/missing.md': 'e' };
  assert.throws(() => checkPages(folder, pages), {
    message: /out of date: changed.md, api\/missing.md, api\/obsolete.md$/,
    hint: /npm run docs:reference/,
  });
  writePages(folder, pages);
  checkPages(folder, pages);
  assert.deepEqual(readdirSync(folder).sort(), ['api', 'changed.md', 'same.md', 'written.md']);
});
