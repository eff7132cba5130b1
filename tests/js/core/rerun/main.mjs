// Runs the files of tests/js that its arguments name in one process, which loads the SDK and compiles the module once.

import { register } from 'node:module';
import { test } from 'node:test';

register('./resolve.mjs', import.meta.url);

for (const file of process.argv.slice(2)) {
  // It waits for the tests of the previous file, and marks the start of this one's in the report.
  await test(file, () => {});
  await import(`../../${file}.test.mjs`);
}
