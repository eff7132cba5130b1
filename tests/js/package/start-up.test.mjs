// Budgets for what Node loads from the import to the first put. See "Start-up" in docs/internals/build.md.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { packageRoot } from '../../support/package.mjs';

const BUDGETS = [
  { entry: 'snowglobe', file: 'snowglobe_wasm_bg.wasm', scriptBytes: 443_000 },
  { entry: 'snowglobe/core', file: 'core/snowglobe_core_bg.wasm', scriptBytes: 345_000 },
];

const loadedBy = (...args) =>
  JSON.parse(execFileSync(process.execPath, [join(import.meta.dirname, 'start-up-program.mjs'), ...args]));

function assertWithin(sizes, budget) {
  const bytes = sizes.reduce((sum, size) => sum + size);
  assert.ok(bytes <= budget, `${bytes} bytes exceed the budget of ${budget}`);
}

for (const { entry, file, scriptBytes } of BUDGETS) {
  const whole = readFileSync(join(packageRoot, 'dist', file));

  test(`${entry}: the first put in memory loads two scripts, the wasm module and no built-in module`, () => {
    const { scripts, modules, builtIns } = loadedBy(entry);
    assert.deepEqual([scripts.length, modules, builtIns], [2, [whole.length], []]);
    assertWithin(scripts, scriptBytes);
  });
}
