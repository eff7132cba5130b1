// The module in parts: a split keeps what the whole does, and a process that does common things reads the first part only.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import binaryen from 'binaryen';
import { parsed, SECTION, written } from '../../../scripts/split/binary.mjs';
import { calls } from '../../../scripts/split/calls.mjs';
import { hotFunctions } from '../../../scripts/split/hot.mjs';
import { functionsThatRan, instrumented } from '../../../scripts/split/instrument.mjs';
import { pruned } from '../../../scripts/split/prune.mjs';
import { reordered } from '../../../scripts/split/reorder.mjs';
import { split } from '../../../scripts/split/split.mjs';
import { packageRoot } from '../../support/package.mjs';

const whole = readFileSync(join(packageRoot, 'dist', 'snowglobe_wasm_bg.wasm'));

/** A module with everything that the parts share: memory, a global, pointers, imports of the one and of the other. */
const SMALL = `
  (module
    (import "host" "often" (func $often (param i32)))
    (import "host" "seldom" (func $seldom (param i32) (result i32)))
    (type $binary (func (param i32 i32) (result i32)))
    (memory (export "memory") 1)
    (global $calls (mut i32) (i32.const 0))
    (table 3 3 funcref)
    (elem (i32.const 1) $hot $cold)
    (func $hot (export "hot") (param i32 i32) (result i32)
      (global.set $calls (i32.add (global.get $calls) (i32.const 1)))
      (i32.store (i32.const 8) (local.get 0))
      (call $often (local.get 1))
      (i32.add (local.get 0) (local.get 1)))
    (func $cold (export "cold") (param i32 i32) (result i32)
      (local $sum i32)
      (local.set $sum (call $hot (local.get 0) (call $seldom (local.get 1))))
      (i32.add (local.get $sum) (i32.add (global.get $calls) (i32.load (i32.const 8)))))
    (func (export "byPointer") (param i32 i32 i32) (result i32)
      (call_indirect (type $binary) (local.get 1) (local.get 2) (local.get 0)))
    (func $apart (export "apart") (param i64 f64) (result f64)
      (f64.add (f64.convert_i64_s (local.get 0)) (local.get 1))))`;

const INDEX = { often: 0, seldom: 1, hot: 2, cold: 3, byPointer: 4, apart: 5 };

function assembled(text) {
  const module = binaryen.parseText(text);
  try {
    return module.emitBinary();
  } finally {
    module.dispose();
  }
}

/** The host's side of an instance: what it was told, and how often the second part was loaded. */
function host() {
  const told = [];
  const imports = { host: { often: (n) => told.push(n), seldom: (n) => told.push(-n) && n * 10 } };
  return { told, imports };
}

function instanceOf({ primary, secondary }) {
  const { told, imports } = host();
  let loads = 0;
  const load = () => {
    loads += 1;
    new WebAssembly.Instance(new WebAssembly.Module(secondary), { ...imports, 'snowglobe:parts': instance.exports });
  };
  const instance = new WebAssembly.Instance(new WebAssembly.Module(primary), { ...imports, 'snowglobe:parts': { load } });
  return { exports: instance.exports, told, loads: () => loads };
}

const small = assembled(SMALL);

test('two parts do what the whole does, and the second is loaded once, by the first call of what is in it', () => {
  const { told, imports } = host();
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(small), imports);
  const parts = instanceOf(split(small, [INDEX.hot, INDEX.byPointer]));
  const both = (ask) => {
    const answer = ask(parts.exports);
    assert.equal(answer, ask(exports));
    assert.deepEqual(parts.told, told);
    return answer;
  };
  assert.equal(
    both(({ hot }) => hot(2, 3)),
    5,
  );
  assert.equal(
    both(({ byPointer }) => byPointer(1, 20, 30)),
    50,
  );
  assert.equal(parts.loads(), 0);
  assert.equal(
    both(({ cold }) => cold(2, 3)),
    2 + 30 + 3 + 2,
  );
  both(({ byPointer }) => byPointer(2, 4, 5));
  both(({ apart }) => apart(7n, 0.5));
  assert.equal(parts.loads(), 1);
});

test('a pointer to a cold function loads the second part as well', () => {
  const parts = instanceOf(split(small, [INDEX.hot, INDEX.byPointer, INDEX.apart]));
  assert.equal(parts.exports.apart(7n, 0.5), 7.5);
  assert.equal(parts.loads(), 0);
  assert.equal(parts.exports.byPointer(2, 2, 3), 2 + 30 + 1 + 2);
  assert.equal(parts.loads(), 1);
});

test('parts of two builds do not go together, nor those of one that was split in two ways', () => {
  const other = assembled(SMALL.replace('i32.const 8', 'i32.const 16'));
  // As many slots in each, so that nothing but the digest tells them apart.
  const { primary } = split(small, [INDEX.hot, INDEX.byPointer]);
  for (const { secondary } of [split(other, [INDEX.hot, INDEX.byPointer]), split(small, [INDEX.hot, INDEX.apart])]) {
    assert.throws(() => instanceOf({ primary, secondary }).exports.cold(1, 1), WebAssembly.LinkError);
  }
});

test('a first part that is split again does the same with three parts, each loaded by the first call of what is in it', () => {
  const SPARE = 8;
  const { primary: both, secondary } = split(small, [INDEX.hot, INDEX.byPointer], SPARE);
  const { primary, secondary: rest } = split(both, [INDEX.byPointer]);
  const { told, imports } = host();
  const loads = [];
  const shared = {};
  const load = (name, bytes) => () => {
    loads.push(name);
    new WebAssembly.Instance(new WebAssembly.Module(bytes), { ...imports, 'snowglobe:parts': shared });
  };
  Object.assign(shared, { load: load('secondary', secondary), loadRest: load('rest', rest) });
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(primary), { ...imports, 'snowglobe:parts': shared });
  Object.assign(shared, exports);
  assert.deepEqual(loads, []);
  assert.equal(exports.byPointer(1, 20, 30), 50);
  assert.deepEqual(loads, ['rest']);
  assert.equal(exports.cold(2, 3), 2 + 30 + 2 + 2);
  exports.apart(7n, 0.5);
  assert.deepEqual(loads, ['rest', 'secondary']);
  assert.deepEqual(told, [30, -3, 30]);
  assert.throws(() => split(split(small, [INDEX.hot, INDEX.byPointer]).primary, [INDEX.byPointer]), /more spare slots/);
});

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
  const { told, imports } = host();
  assert.equal(new WebAssembly.Instance(new WebAssembly.Module(bytes), imports).exports.run(), 23);
  assert.deepEqual(told, [5]);
});

test('a module in which every import is hot has no place for the loader', () => {
  assert.throws(() => split(small, [INDEX.hot, INDEX.cold, INDEX.byPointer]), /none can give its place to the loader/);
});

test('what is small is hot where hot functions call it, or a pointer leads to it, unless it wants imports of its own', () => {
  const large = `(drop (i64.add ${'(i64.add (i64.const 0x7000000000000000) '.repeat(30)}(i64.const 1)${')'.repeat(30)} (i64.const 2)))`;
  const module = assembled(`
    (module
      (import "host" "often" (func $often))
      (import "host" "seldom" (func $seldom))
      (table 2 2 funcref)
      (elem (i32.const 0) $pointed $importing)
      (func $ran (export "ran") (call $often) (call $small) (call $large))
      (func $small (call $smaller))
      (func $smaller (call $often))
      (func $large ${large} (call $unreached))
      (func $unreached)
      (func $pointed)
      (func $importing (call $seldom)))`);
  const [ran, small, smaller, pointed] = [2, 3, 4, 7];
  const hot = hotFunctions(module, [ran]);
  assert.deepEqual([...hot].sort(), [ran, small, smaller, pointed]);
});

test('an instrumented module says which functions ran', () => {
  const { imports } = host();
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(instrumented(small)), imports);
  assert.deepEqual(functionsThatRan(exports), []);
  exports.byPointer(1, 2, 3);
  assert.deepEqual(functionsThatRan(exports), [INDEX.hot, INDEX.byPointer]);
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

/** Runs a program in a Node of its own; answers what it prints, as JSON. */
function inNode(program) {
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], {
    cwd: import.meta.dirname,
    encoding: 'utf8',
  });
  assert.equal(stderr, '');
  return JSON.parse(stdout);
}

const DEFINITION = `{
  TableName: 'Things',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
}`;

test('databases are opened and copied, and items put, changed and read, with the first part; a statement needs the others', () => {
  const program = `
    let instances = 0;
    WebAssembly.Instance = new Proxy(WebAssembly.Instance, {
      construct(target, given) {
        instances += 1;
        return Reflect.construct(target, given);
      },
    });
    const { Snowglobe } = await import('snowglobe');
    const seen = [];
    for (let seed = 100; seed < 120; seed += 1) {
      const db = await Snowglobe.open({ storage: 'memory', seed });
      await db.createTable(${DEFINITION});
      const doc = db.documentClient();
      for (let n = 0; n < 50; n += 1) await doc.put({ TableName: 'Things', Item: { pk: 'a' + n, n, list: [n, { deep: true }] } });
      await doc.get({ TableName: 'Things', Key: { pk: 'a1' } });
      const copy = await db.fork();
      for (let n = 0; n < 5; n += 1) {
        await copy.documentClient().update({
          TableName: 'Things',
          Key: { pk: 'a' + n },
          UpdateExpression: 'SET n = :n',
          ConditionExpression: 'attribute_exists(pk)',
          ExpressionAttributeValues: { ':n': n + 1 },
        });
      }
      await copy.close();
      seen.push(instances);
      if (seed === 119) await doc.executeStatement({ Statement: 'SELECT * FROM Things' });
      await db.close();
    }
    console.log(JSON.stringify([...new Set(seen), instances]));`;
  assert.deepEqual(inNode(program), [1, 3]);
});

test('the compiled sources open a database by their entry, as the package does', () => {
  const entry = new URL('../../../target/js/entries/node.js', import.meta.url);
  const program = `
    const { Snowglobe } = await import(${JSON.stringify(entry.href)});
    const db = await Snowglobe.open({ storage: 'memory' });
    console.log(JSON.stringify((await db.listTables({})).TableNames));`;
  assert.deepEqual(inNode(program), []);
});

test('a second part that cannot be read fails the engine, and says so', () => {
  const program = `
    import { readFileSync } from 'node:fs';
    import { provideModule, Snowglobe, SplitModule } from 'snowglobe';
    const read = (part) => readFileSync(${JSON.stringify(join(packageRoot, 'dist', 'snowglobe_wasm_'))} + part + '.wasm');
    const primary = new SplitModule(read('primary'), () => read('primary_rest'));
    provideModule(() => new SplitModule(primary, () => { throw new Error('no such file'); }));
    const db = await Snowglobe.open({ storage: 'memory' });
    await db.createTable(${DEFINITION});
    const refused = (call) => call.then(() => 'no error', ({ name, message }) => name + ': ' + message);
    const statement = await refused(db.documentClient().executeStatement({ Statement: 'SELECT * FROM Things' }));
    const afterwards = await refused(db.documentClient().get({ TableName: 'Things', Key: { pk: 'a' } }));
    console.log(JSON.stringify([statement, afterwards]));`;
  for (const message of inNode(program)) {
    assert.match(message, /^EngineFailedError: .*the second part of the wasm module cannot be loaded.*: no such file/);
  }
});

const SOURCES = {
  'a path': "fileURLToPath(file('bg'))",
  'a URL': "file('bg')",
  'a compiled module': "new WebAssembly.Module(read('bg'))",
  'bytes of another realm': "runInNewContext('new Uint8Array(bytes).buffer', { bytes: read('bg') })",
  'a response without a content type': "new Response(read('bg'))",
  'parts that are fetched ahead': `new SplitModule(
    new SplitModule(response('primary'), () => read('primary_rest')),
    () => read('secondary'),
    async () => response('secondary'))`,
};

for (const [name, source] of Object.entries(SOURCES)) {
  test(`provideModule() takes ${name}, also after a source that has failed`, () => {
    const program = `
      import { readFileSync } from 'node:fs';
      import { fileURLToPath, pathToFileURL } from 'node:url';
      import { runInNewContext } from 'node:vm';
      import { provideModule, Snowglobe, SplitModule } from 'snowglobe';
      const file = (part) => pathToFileURL(${JSON.stringify(join(packageRoot, 'dist', 'snowglobe_wasm_'))} + part + '.wasm');
      const read = (part) => readFileSync(file(part));
      const response = (part) => new Response(read(part), { headers: { 'content-type': 'application/wasm' } });
      const seen = [];
      for (const broken of [new Uint8Array(8), new Response('', { status: 503 }), '/no/such/file.wasm']) {
        provideModule(() => broken);
        seen.push(await Snowglobe.open({ storage: 'memory' }).catch(({ name }) => name));
      }
      provideModule(() => ${source});
      const db = await Snowglobe.open({ storage: 'memory' });
      await db.createTable(${DEFINITION});
      seen.push((await db.executeStatement({ Statement: 'SELECT * FROM Things' })).Items);
      console.log(JSON.stringify(seen));`;
    assert.deepEqual(inNode(program), [...Array(3).fill('ModuleLoadError'), []]);
  });
}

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
