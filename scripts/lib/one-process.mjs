// Runs the test files that its arguments name in one process, which loads the SDK and compiles the module once.

import { test } from 'node:test';
import { pathToFileURL } from 'node:url';

for (const file of process.argv.slice(2)) {
  // It waits for the tests of the previous file, and marks the start of this one's in the report.
  await test(file, () => {});
  await import(pathToFileURL(file));
}
