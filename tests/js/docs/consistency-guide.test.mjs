// docs/guide/testing-consistency.md, read from top to bottom. Its files are written as they stand there. A block of text is what the last test
// fails with. A file that is mended makes its test pass, unless a text follows.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { tuningFlags } from '../../support/package.mjs';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../../../', import.meta.url));
const page = await readFile(join(root, 'docs', 'guide', 'testing-consistency.md'), 'utf8');

/** Files have a name behind their language. */
const blocks = [...page.matchAll(/^```(?:js (\S+)|text)\n([\s\S]*?)^```$/gm)].map(([, file, text]) => ({ file, text }));

/** What a test in a folder prints if it fails, without indents; undefined if it passes. */
async function failureOf(file, folder) {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const ended = run(process.execPath, [...tuningFlags, file], { cwd: folder, env });
  return ended.then(
    () => undefined,
    ({ stdout }) => stdout.replaceAll(/^ +/gm, ''),
  );
}

test('the mistakes of the shop are found as the page says, and are mended there', async () => {
  // Within the checkout, so that the names that the files import are found.
  const folder = await mkdtemp(join(root, 'tests', 'js', '.guide-'));
  try {
    await writeFile(join(folder, 'package.json'), '{ "type": "module" }');
    let subject;
    let found = 0;
    for (const [at, { file, text }] of blocks.entries()) {
      if (file === undefined) {
        const failure = (await failureOf(subject, folder)) ?? 'The test has passed.';
        assert.ok(failure.includes(text), `${failure}\n\nThe page says:\n${text}`);
        found += 1;
        continue;
      }
      await writeFile(join(folder, file), text);
      if (file.endsWith('.test.js')) subject = file;
      const isMended = subject === file.replace('.js', '.test.js') && blocks[at + 1]?.file !== undefined;
      if (isMended || at === blocks.length - 1) assert.equal(await failureOf(subject, folder), undefined);
    }
    assert.equal(found, 2);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
});
