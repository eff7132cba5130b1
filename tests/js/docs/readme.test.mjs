// The examples of the README and of the pages under docs/, run as they stand there. What an example prints must be what its comments say:
// `console.log(Item.rating)   // 8.1`. The pieces of code under one heading are one program. One that opens no database has those that the
// README's program makes: `db`, `doc` and the table `Movie`. A program can import a TypeScript block of its page by its file name.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, delimiter, dirname, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { transform } from 'esbuild';
import { announced, examples, filesOf } from '../../support/manual.mjs';
import { cli } from '../../support/package.mjs';
import { runFresh, runWarm } from '../../support/warm-process.mjs';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../../../', import.meta.url));
const README = 'README.md';

/** Examples for other hosts, and for a test runner: how each is brought to run here, what it prints, or where it must stop. */
const SPECIAL = {
  'README.md: A test with the AWS SDK': { prints: /^. pass 1\n. fail 0$/m },
  'docs/guide/testing.md: Give each test its own database': { prints: /^. pass 2\n. fail 0$/m },
  'docs/reference/metrics.md: Analytics Engine': {
    last: `const SHOP = { idFromName: String, get: () => ({ snowglobe: () => Promise.reject({ overloaded: true }) }) };
      const REQUESTS = { writeDataPoint: ({ blobs }) => console.log(blobs.join()) };
      await shopOf({ SHOP, REQUESTS }, 'acme').scan({ TableName: 'Movie' }).catch(() => {});`,
    prints: ['Scan,Movie,acme,ThrottlingException'],
  },
  'docs/reference/formats.md: Server-sent events': { stops: /EventSource is not defined/ },
  'docs/guide/changes.md: Send results to a browser': {
    last: `await doc.put({ TableName: 'Tasks', Item: { title: 'Buy tea' } });
      await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
      const { body } = await fetch('http://127.0.0.1:' + server.address().port);
      const { value } = await body.getReader().read();
      console.log(new TextDecoder().decode(value).trim());
      process.exit();`,
    prints: ['data: {"Items":[{"title":"Buy tea"}],"Count":1}'],
  },
  'docs/reference/adapters.md: Custom adapters': { prints: /^. pass 16\n. fail 0$/m },
  // The module has been loaded by then, from where the package has it.
  'docs/reference/compatibility.md: Bundlers': {
    last: 'console.log((await db.listTables()).TableNames);',
    prints: ["[ 'Movie' ]"],
  },
};

async function pages() {
  const files = await readdir(join(root, 'docs'), { recursive: true });
  const documents = files.filter((file) => file.endsWith('.md')).map((file) => `docs/${file.replaceAll('\\', '/')}`);
  return Promise.all([README, ...documents.sort()].map(async (page) => [page, await readFile(join(root, page), 'utf8')]));
}

const LOCAL_IMPORT = /from '\.\/([\w-]+\.ts)'/g;

/** The named blocks of a page that a program imports, as `[file, code]`. */
const importsOf = (code, text) => [...code.matchAll(LOCAL_IMPORT)].map(([, file]) => [file, filesOf(text)[file]]);

async function compile(source) {
  const options = { loader: 'ts', format: 'esm', target: 'es2022' };
  return (await transform(source.replaceAll(LOCAL_IMPORT, "from './$1.mjs'"), options)).code;
}

const all = (await pages()).flatMap(([page, text]) =>
  examples(text).map((example) => ({ ...example, page, text, name: `${page}: ${example.heading}` })),
);
const programs = all.filter(({ language }) => language === 'js' || language === 'ts');
const commands = all
  .filter(({ language }) => language === 'sh')
  .flatMap(({ page, code }) => code.split('\n').map((line) => ({ page, line })))
  .filter(({ line }) => line.startsWith('npx snowglobe'));

// Within the checkout, so that the names that the examples import are found.
let folder;
before(async () => {
  folder = await mkdtemp(join(root, 'tests', 'js', '.examples-'));
  const movies = programs.find(({ name }) => name === `${README}: Tables and queries`);
  const globals = 'Object.assign(globalThis, { Snowglobe, db, doc });\nconsole.log("READY");\n';
  await writeFile(join(folder, 'before.mjs'), movies.code + globals);
  const declared = `import type { DocumentClient, Snowglobe as Database } from 'snowglobe';
    declare global { var db: Database; var doc: DocumentClient }`;
  await writeFile(join(folder, 'globals.d.ts'), declared);
});
after(() => rm(folder, { recursive: true, force: true }));

/** Runs a program in a folder of its own, and returns the lines that it prints. */
async function output(name, code, imports) {
  const place = join(folder, name.replaceAll(/\W+/g, '-'));
  await mkdir(place);
  for (const [file, source] of imports) await writeFile(join(place, `${file}.mjs`), await compile(source));
  const file = join(place, 'example.mjs');
  // In a reused process, each example gets a new database, and cannot print into the output of a later one.
  const prelude = `import '../before.mjs?${basename(place)}';\nconst { console } = globalThis;\n`;
  await writeFile(file, prelude + (await compile(code)));
  // Without the variable by which this test's runner would have the output in its own form.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const needsProcess = SPECIAL[name]?.stops !== undefined || /node:test|process\./.test(code);
  const { code: exitCode, stdout, stderr } = await (needsProcess ? runFresh : runWarm)(file, [], { cwd: place, env });
  assert.equal(exitCode, 0, stdout + stderr);
  assert.doesNotMatch(stderr, /^snowglobe: (\S+ ignores |.* but no storage)/m);
  const lines = stdout.trimEnd().split('\n');
  return lines.slice(lines.indexOf('READY') + 1);
}

describe('examples', { concurrency: 2 }, () => {
  for (const { name, code, text } of programs) {
    test(name, async () => {
      const { last = '', prints = announced(code), stops } = SPECIAL[name] ?? {};
      const printed = output(name, code + last, importsOf(code, text));
      if (stops !== undefined) await assert.rejects(printed, stops);
      else if (prints instanceof RegExp) assert.match((await printed).join('\n'), prints);
      else assert.deepEqual([await printed, prints.length > 0], [prints, true]);
    });
  }
});

test("the README's programs run twice on one directory, also beside its server", async (t) => {
  const cwd = await mkdtemp(join(folder, 'first-'));
  const [{ code: count, text }, { code: movies }] = programs;
  const [, storage] = /`(storage: .*?)`/.exec(text);
  await writeFile(join(cwd, 'count.mjs'), count);
  await writeFile(join(cwd, 'movies.mjs'), movies.replace('open({ ', `open({ ${storage}, `));
  const printed = async (file) => (await run(process.execPath, [file], { cwd })).stdout;
  const check = async (runs) =>
    assert.deepEqual([await printed('count.mjs'), await printed('movies.mjs')], [`${runs}\n`, '8.1\n']);
  await check(1);
  await check(2);

  const [, serve] = /`npx snowglobe (serve .*?)`/.exec(text);
  const server = spawn(process.execPath, [cli, ...serve.split(' '), '--port', '0'], {
    cwd,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const closed = once(server, 'close');
  t.after(() => server.kill() && closed);
  assert.match(String(await Promise.race([once(server.stdout, 'data'), closed])), /^listening on /);
  await check(3);
});

test('examples in TypeScript have the types that they say', async () => {
  const typed = programs.filter(({ language }) => language === 'ts');
  assert.ok(typed.length > 0);
  const files = await Promise.all(
    typed.map(async ({ code, text }, at) => {
      const place = join(folder, `typed-${at}`);
      await mkdir(place);
      for (const [file, source] of importsOf(code, text)) await writeFile(join(place, file), source);
      await writeFile(join(place, 'example.ts'), `${code}\nexport {};\n`);
      return join(place, 'example.ts');
    }),
  );
  const options = { strict: true, noEmit: true, target: 'ES2022', module: 'NodeNext', types: ['node'] };
  const project = { compilerOptions: { ...options, allowImportingTsExtensions: true }, files: ['globals.d.ts', ...files] };
  await writeFile(join(folder, 'tsconfig.json'), JSON.stringify(project));
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const { stdout } = await run(process.execPath, [compiler, '-p', folder]).catch((error) => error);
  assert.equal(stdout, '');
});

// `npx` runs the built command here, on a port that is free whatever the example says.
describe('commands', () => {
  before(async () => {
    const npx = join(folder, 'npx');
    const program = `const [, , , ...given] = process.argv;
      const free = given.map((word, at) => (given[at - 1] === '--port' ? '0' : word));
      if (given[0] === 'serve' && !given.includes('--port')) free.push('--port', '0');
      process.argv.splice(2, process.argv.length, ...free);
      await import(${JSON.stringify(cli)});`;
    await writeFile(join(folder, 'npx.mjs'), program);
    await writeFile(npx, `#!/bin/sh\nexec node '${folder}/npx.mjs' "$@"\n`);
    await chmod(npx, 0o755);
  });

  for (const { page, line } of commands) {
    test(`${page}: ${line}`, async () => {
      const path = [folder, dirname(process.execPath), process.env.PATH].join(delimiter);
      const child = spawn(`exec ${line}`, { shell: true, cwd: folder, env: { ...process.env, PATH: path } });
      let said = '';
      child.stderr.on('data', (text) => {
        said += text;
      });
      child.stdout.on('data', (text) => {
        said += text;
        if (/^listening on /m.test(said)) child.kill('SIGTERM');
      });
      const [code] = await once(child, 'close');
      assert.equal(code, 0, said);
      assert.match(said, line.includes(' serve ') ? /^listening on http:/ : /\S/);
    });
  }
});
