// The sources of the wasm module. An open database does not need them.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { packageRoot } from '../../support/package.mjs';

/** Runs a program in a Node of its own; answers what it prints, as JSON. */
function inNode(program, cwd = import.meta.dirname) {
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], {
    cwd,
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

function temporaryProject(t) {
  const project = mkdtempSync(join(tmpdir(), 'snowglobe-loading-'));
  t.after(() => rmSync(project, { recursive: true }));
  return project;
}

for (const folder of ['server/assets', 'static/media']) {
  test(`a page that Next.js has bundled finds the module in .next/${folder}, or names the setting`, (t) => {
    const program = `
      import { cpSync } from 'node:fs';
      import { provideFiles, Snowglobe } from 'snowglobe';
      const module = new URL(import.meta.resolve('snowglobe/snowglobe_wasm_bg.wasm'));
      process.chdir(${JSON.stringify(temporaryProject(t))});
      provideFiles({ whole: () => '/shop/_next/static/media/snowglobe_wasm_bg.0f9io.wasm?dpl=1', code: () => 'page.js' });
      const { message } = await Snowglobe.open().catch((error) => error);
      cpSync(module, '.next/${folder}/snowglobe_wasm_bg.0f9io.wasm');
      console.log(JSON.stringify([message, (await Snowglobe.lazy({ storage: 'memory' }).listTables({})).TableNames]));`;
    const [message, tables] = inNode(program);
    assert.match(message, /serverExternalPackages.*devDependencies/);
    assert.doesNotMatch(message, /Content-Security-Policy/);
    assert.deepEqual(tables, []);
  });
}

for (const entry of ['snowglobe', 'snowglobe/core']) {
  test(`${entry}: an in-memory database outlives the package's files`, (t) => {
    const project = temporaryProject(t);
    for (const name of ['dist', 'package.json'])
      cpSync(join(packageRoot, name), join(project, 'node_modules', 'snowglobe', name), { recursive: true });
    const program = `
      import { renameSync } from 'node:fs';
      import { Snowglobe } from '${entry}';
      const db = await Snowglobe.open({ storage: 'memory' });
      await db.createTable(${DEFINITION});
      const doc = db.documentClient();
      await doc.put({ TableName: 'Things', Item: { pk: 'a' } });
      renameSync('node_modules', 'hidden');
      await doc.transactWrite({ TransactItems: [{ Put: { TableName: 'Things', Item: { pk: 'b' } } }] });
      if (${entry === 'snowglobe'}) await doc.executeStatement({ Statement: 'SELECT * FROM Things' });
      // It imports a script on first use. That may fail, but only for this call.
      await db.status().catch(() => {});
      const { Count } = await doc.scan({ TableName: 'Things' });
      renameSync('hidden', 'node_modules');
      console.log(JSON.stringify([Count, (await db.status()).state]));`;
    assert.deepEqual(inNode(program, project), [2, 'ok']);
  });
}

test('the compiled sources open a database by their entry, as the package does', () => {
  const entry = new URL('../../../target/js/entries/node.js', import.meta.url);
  const program = `
    const { Snowglobe } = await import(${JSON.stringify(entry.href)});
    const db = await Snowglobe.open({ storage: 'memory' });
    console.log(JSON.stringify((await db.listTables({})).TableNames));`;
  assert.deepEqual(inNode(program), []);
});

const SOURCES = {
  'a path': 'fileURLToPath(file)',
  'a URL': 'file',
  'a compiled module': 'new WebAssembly.Module(read())',
  'bytes of another realm': "runInNewContext('new Uint8Array(bytes).buffer', { bytes: read() })",
  'a response without a content type': 'new Response(read())',
  'a response': 'response()',
};

for (const [name, source] of Object.entries(SOURCES)) {
  test(`provideModule() takes ${name}, also after a source that has failed`, () => {
    const program = `
      import { readFileSync } from 'node:fs';
      import { fileURLToPath, pathToFileURL } from 'node:url';
      import { runInNewContext } from 'node:vm';
      import { provideModule, Snowglobe } from 'snowglobe';
      const file = pathToFileURL(${JSON.stringify(join(packageRoot, 'dist', 'snowglobe_wasm_bg.wasm'))});
      const read = () => readFileSync(file);
      const response = () => new Response(read(), { headers: { 'content-type': 'application/wasm' } });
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
