// The build's reading, pruning and reordering of wasm modules.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import binaryen from 'binaryen';
import { parsed, SECTION, written } from '../../../scripts/wasm/binary.mjs';
import { calls } from '../../../scripts/wasm/calls.mjs';
import { pruned } from '../../../scripts/wasm/prune.mjs';
import { reordered } from '../../../scripts/wasm/reorder.mjs';
import { packageRoot } from '../../support/package.mjs';
import { scaled } from '../../support/scale.mjs';

const [FULL, CORE] = ['snowglobe_wasm_bg.wasm', 'core/snowglobe_core_bg.wasm'].map((file) => join(packageRoot, 'dist', file));
const whole = readFileSync(existsSync(CORE) ? scaled(CORE, FULL) : FULL);

function assembled(text) {
  const module = binaryen.parseText(text);
  try {
    return module.emitBinary();
  } finally {
    module.dispose();
  }
}

test('pruning removes unreachable functions and imports, and renumbers calls, exports and pointers', () => {
  const module = parsed(
    assembled(`
      (module
        (import "host" "unused" (func $unused))
        (import "host" "often" (func $often (param i32)))
        (type $constant (func (result i32)))
        (table 1 1 funcref)
        (elem (i32.const 0) $pointed)
        ${'(func (call $unused))'.repeat(200)}
        (func $called (result i32) (call $often (i32.const 5)) (i32.const 20))
        (func $pointed (result i32) (i32.const 3))
        (func (export "run") (result i32) (i32.add (call $called) (call_indirect (type $constant) (i32.const 0)))))`),
  );
  const bytes = written(pruned(module));
  assert.equal(parsed(bytes).get(SECTION.code).length, 3);
  const told = [];
  const imports = { host: { often: (n) => told.push(n) } };
  assert.equal(new WebAssembly.Instance(new WebAssembly.Module(bytes), imports).exports.run(), 23);
  assert.deepEqual(told, [5]);
});

test('the engine’s module is read and written whole, and its calls are those that Binaryen finds', () => {
  const module = parsed(whole);
  const unnamed = written(module);
  assert.ok(WebAssembly.validate(unnamed));
  const imported = module.get(SECTION.import).length;
  // Binaryen numbers imports and functions of a module without names each from 0.
  const called = (index) => (index < imported ? `fimport$${index}` : `${index - imported}`);
  const ours = module.get(SECTION.code).flatMap((body, n) => [...calls(body)].map((index) => `"${n}" -> "${called(index)}"`));
  const tool = fileURLToPath(new URL('../../../node_modules/binaryen/bin/wasm-opt', import.meta.url));
  const file = join(mkdtempSync(join(tmpdir(), 'snowglobe-split-')), 'module.wasm');
  writeFileSync(file, unnamed);
  const { status, stdout, stderr } = spawnSync(process.execPath, [tool, file, '--all-features', '--print-call-graph'], {
    encoding: 'utf8',
    maxBuffer: 1 << 26,
  });
  rmSync(dirname(file), { recursive: true });
  assert.equal(status, 0, stderr);
  const theirs = [...stdout.matchAll(/^ *("[^"]+" -> "[^"]+"); \/\/ call$/gm)].map(([, edge]) => edge);
  assert.deepEqual(ours.sort(), theirs.sort());
});

test('reordering makes similar functions adjacent, and keeps calls, pointers and exports', () => {
  const bytes = assembled(`
    (module
      (import "host" "one" (func $one (result i32)))
      (table 1 1 funcref)
      (elem (i32.const 0) $twin)
      (func (export "first") (result i32) (i32.add (i32.const 123456789) (call $other)))
      (func $other (export "other") (result i32) (call_indirect (result i32) (i32.const 0)))
      (func $twin (export "twin") (result i32) (i32.sub (i32.const 123456789) (call $one))))`);
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(reordered(bytes)), { host: { one: () => 1 } });
  // The name of an exported function is its index.
  assert.deepEqual([exports.first.name, exports.twin.name, exports.other.name], ['1', '2', '3']);
  assert.equal(exports.first(), 2 * 123456789 - 1);
});

test('reordering gives the frame pointer a fixed index, and keeps the other locals apart', () => {
  const bytes = reordered(
    assembled(`
    (module
      (import "host" "unused" (func))
      (global $stack (mut i32) (i32.const 100))
      (table 1 1 funcref)
      (elem (i32.const 0) $sum)
      (func $sum (export "sum") (param i32) (result i32) (local $wide i64) (local $frame i32) (local $other i32)
        (local.set $frame (global.get $stack))
        (local.set $wide (i64.const 20))
        (local.set $other (i32.add (local.get 0) (i32.wrap_i64 (local.get $wide))))
        (i32.sub (local.get $frame) (local.get $other))))`),
  );
  assert.equal(new WebAssembly.Instance(new WebAssembly.Module(bytes)).exports.sum(3), 77);
  // global.get 0, local.set 5
  assert.ok(Buffer.from(bytes).includes(Buffer.of(0x23, 0, 0x21, 5)));
});
