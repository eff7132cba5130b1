// `loaded()` in Vitest and Jest, with a set-up file: two files of tests at once, and an application that knows nothing of them.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { HOOKS, writeNotes } from '../support/notes-project.mjs';
import { scaled } from '../support/scale.mjs';
import { toolProject } from '../support/tool-project.mjs';

const same = 'const same = (seen, wanted) => expect(seen).toEqual(wanted);';
const vitest = [
  `import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';\n${same}`,
  `${HOOKS}
  describe('at the same time', { concurrent: true }, () => {
    for (const name of ['fifth', 'sixth']) {
      test(name, async ({ expect }) => {
        await write(name);
        await new Promise((resolve) => setTimeout(resolve, 20));
        expect(await all()).toEqual(['before all', name]);
        expect(await ids()).toEqual(['before all', name]);
      });
    }
  });`,
];
const jest = [same, HOOKS];

/** A stall of a busy machine can exceed the runners' default of five seconds. */
const TIMEOUT_MS = 60_000;

let project;
before(async () => {
  project = await toolProject();
  await writeNotes(project.project, {
    'one.test.js': vitest,
    'two.test.js': vitest,
    'one.spec.js': jest,
    'two.spec.js': jest,
  });
  await project.write({
    'vitest.config.js': `export default { test: { setupFiles: ['./setup.js'], include: ['*.test.js'],
      testTimeout: ${TIMEOUT_MS}, hookTimeout: ${TIMEOUT_MS} } };`,
    'jest.config.js': `export default { transform: {}, testMatch: ['**/*.spec.js'], setupFilesAfterEnv: ['./setup.js'],
      testTimeout: ${TIMEOUT_MS} };`,
  });
});
after(() => project.remove());

test('Jest', async () => {
  const printed = await project.run('node_modules/jest/bin/jest.js', [], { NODE_OPTIONS: '--experimental-vm-modules' });
  assert.match(printed, /^Tests: +8 passed, 8 total$/m);
});

for (const pool of ['forks', 'vmThreads']) {
  test(`Vitest with ${pool}`, async () => {
    assert.match(
      await project.run('node_modules/vitest/vitest.mjs', ['run', `--pool=${pool}`]),
      /^ +Tests +12 passed \(12\)$/m,
    );
  });
}

test('Vitest, the package linked', async () => {
  await project.link();
  assert.match(
    await project.run('node_modules/vitest/vitest.mjs', ['run', '--environment=jsdom', ...scaled(['one.test.js'], [])]),
    scaled(/^ +Tests +6 passed \(6\)$/m, /^ +Tests +12 passed \(12\)$/m),
  );
});
