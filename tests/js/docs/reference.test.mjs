// The tables under docs/ name everything that the package has: operations, options, events. The expected names come from the package.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { Snowglobe } from 'snowglobe';
import { rehearse, shake } from 'snowglobe/testing';
import { page } from '../../support/manual.mjs';
import { cli } from '../../support/package.mjs';
import { load } from '../support/compiled.mjs';

const root = new URL('../../../', import.meta.url);
const read = (path) => readFile(new URL(path, root), 'utf8');

/** The cells of a page's rows by the names that their first cells have in backquotes. */
async function rows(name) {
  const lines = (await page(name)).split('\n').filter((line) => line.startsWith('| `'));
  const cells = lines.map((line) => line.split('|').map((cell) => cell.trim()));
  return new Map(cells.flatMap(([, first, ...others]) => [...first.matchAll(/`([^`]+)`/g)].map(([, term]) => [term, others])));
}

/** The names in `; use one of a, b` of the error that an unknown name meets. */
async function known(attempt) {
  const { message } = await Promise.resolve()
    .then(attempt)
    .then(assert.fail, (error) => error);
  const [, names] = /; (?:available:|there are|use one of) (.+)$/.exec(message) ?? assert.fail(message);
  return names.split(', ');
}

test('compatibility.md lists every operation, and each is implemented', async () => {
  const { operationNames } = await load('database/client/operations.js');
  const documented = await rows('reference/compatibility');
  const db = await Snowglobe.open({ storage: 'memory' });
  for (const name of operationNames) {
    assert.ok(documented.has(name), `no row for ${name}`);
    const method = name.charAt(0).toLowerCase() + name.slice(1);
    await db[method]({}).catch((error) => assert.notEqual(error.name, 'UnknownOperationException', name));
  }
  await db.close();
  assert.match(await page('reference/compatibility'), new RegExp(`all ${operationNames.length} operations`));
});

test('options.md and cli.md have every option of a database and of the command', async () => {
  const documented = new Map([...(await rows('options')), ...(await rows('cli'))]);
  const { checkNetwork } = await load('database/options/options.js');
  const unknown = { unknown: 1 };
  const cluster = await known(() => Snowglobe.open({ cluster: unknown }));
  const network = await known(() => checkNetwork(unknown));
  const thresholds = await known(() => Snowglobe.open({ cluster: { thresholds: unknown } }));
  const helps = ['serve', 'import', 'export', 'copy', 'restore', 'archive', 'rehearse'].map((name) =>
    promisify(execFile)(process.execPath, [cli, name, '--help']),
  );
  const stdout = (await Promise.all(helps)).map((help) => help.stdout).join('');
  const names = [
    ...(await known(() => Snowglobe.open(unknown))),
    ...cluster.map((name) => `cluster.${name}`),
    ...network.map((name) => `cluster.network.${name}`),
    ...thresholds.map((name) => `cluster.thresholds.${name}`),
    ...[...stdout.matchAll(/^ +(?:-\w, )?(--[\w-]+(?: [A-Z][\w:=,-]*)?)/gm)].map(([, option]) => option),
  ];
  assert.ok(names.includes('--port N') && names.includes('seed'), names.join());
  assert.deepEqual(
    names.filter((name) => !documented.has(name)),
    [],
  );
});

test('document-client.md has every option and method of a document client', async () => {
  const documented = await rows('document-client');
  const db = await Snowglobe.open({ storage: 'memory' });
  for (const group of ['marshallOptions', 'unmarshallOptions']) {
    const names = await known(() => db.documentClient({ [group]: { unknown: true } }));
    for (const name of names) assert.ok(documented.has(`${group}.${name}`), name);
  }
  const DocumentClient = db.documentClient().constructor;
  const own = Object.getOwnPropertyNames(DocumentClient.prototype).filter(
    (name) => !['constructor', 'destroy', 'run'].includes(name),
  );
  assert.ok(own.length > 10);
  for (const method of own) assert.ok(documented.has(method), method);
  await db.close();
});

test('cluster.md has every method', async () => {
  const text = await page('cluster');
  const { Cluster } = await import('snowglobe');
  const own = Object.getOwnPropertyNames(Cluster.prototype);
  const inner = ['constructor', 'close', 'control', 'injectAt', 'clearAt'];
  assert.deepEqual(
    own.filter((name) => !inner.includes(name) && !text.includes(`${name}(`)),
    [],
  );
});

test('cluster.md has every event', async () => {
  const { clusterEventNames } = await load('emulator/cluster/events.js');
  const documented = await rows('cluster');
  assert.deepEqual(
    clusterEventNames.filter((name) => !documented.has(name)),
    [],
  );
});

test('testing.md has every option of a fault and every error', async () => {
  const documented = await rows('testing');
  const db = await Snowglobe.open({ storage: 'memory' });
  const options = await known(() => db.faults.next({ unknown: 1 }));
  const errors = await known(() => db.faults.next({ error: 'unknown' }));
  assert.deepEqual(
    [...options, ...errors].filter((name) => !documented.has(name)),
    [],
  );
  await db.close();
});

test('testing-consistency.md has every option of shake and every fault', async () => {
  const documented = await rows('testing-consistency');
  const scenario = () => undefined;
  const options = await known(() => shake(scenario, { unknown: 1 }));
  const faults = await known(() => shake(scenario, { faults: ['unknown'] }));
  assert.deepEqual(
    [...options, ...faults].filter((name) => !documented.has(name)),
    [],
  );
});

test('rehearsals.md has every member of a plan and every kind of request', async () => {
  const documented = await rows('rehearsals');
  const unknown = { unknown: 1 };
  const tables = [{ TableName: 'Movie' }];
  const members = await known(() => rehearse(unknown));
  const items = await known(() => rehearse({ tables, load: [], items: { Movie: unknown } }));
  const line = await known(() => rehearse({ tables, load: [unknown] }));
  const prices = await known(() => rehearse({ tables, load: [], prices: unknown }));
  const { REQUESTS } = await load('tools/rehearsal/plan.js');
  assert.deepEqual(
    [...members, ...items, ...line, ...prices, ...REQUESTS].filter((name) => !documented.has(name)),
    [],
  );
});

test('streams.md has every option of a subscription', async () => {
  const documented = await rows('streams');
  const db = await Snowglobe.open({ storage: 'memory' });
  const names = await known(() => db.streams.subscribe('Movie', () => {}, { unknown: 1 }));
  assert.deepEqual(
    names.filter((name) => !documented.has(name)),
    [],
  );
  await db.close();
});

/** The places in a page that a link can lead to, named after its headings as GitHub does. */
function anchors(text) {
  const headings = [...text.matchAll(/^#+ (.+)$/gm)].map(([, title]) => title.toLowerCase());
  return new Set(headings.map((title) => title.replaceAll(/[^\p{L}\p{N} _-]/gu, '').replaceAll(' ', '-')));
}

async function filesIn(folder, pattern) {
  const files = await readdir(new URL(folder, root), { recursive: true });
  return files.filter((file) => pattern.test(file)).map((file) => `${folder}/${file}`);
}

async function exists(url, anchor) {
  return existsSync(url) && (anchor === undefined || anchors(await read(url)).has(anchor));
}

test('links lead to a file and a heading', async () => {
  const examples = (await readdir(new URL('examples', root))).map((name) => `examples/${name}/README.md`);
  const pages = [
    ...['README.md', 'CONTRIBUTING.md', 'CHANGELOG.md', 'SECURITY.md'],
    ...examples.filter((file) => existsSync(new URL(file, root))),
    ...(await filesIn('docs', /\.md$/)),
  ];
  const missing = [];
  for (const from of pages) {
    for (const [link, file, anchor] of (await read(from)).matchAll(/\]\(([^)#:]*)(?:#([^)]+))?\)/g)) {
      if (!(await exists(new URL(file, new URL(from, root)), anchor))) missing.push(`${from}: ${link}`);
    }
  }
  assert.deepEqual(missing, []);
});

test('the pages and headings that messages and comments name exist', async () => {
  const sources = await Promise.all(['src', 'pkg-config/src', 'www/src'].map((folder) => filesIn(folder, /\.(?:rs|tsx?)$/)));
  const named = [];
  for (const from of sources.flat()) {
    const references = (await read(from)).matchAll(/(?:"([\w -]+)\\?" in )?(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g);
    for (const [text, heading, file, anchor = heading?.toLowerCase().replaceAll(' ', '-')] of references) {
      assert.ok(await exists(new URL(file, root), anchor), `${from}: ${text}`);
      named.push(`${file}#${anchor}`);
    }
  }
  assert.ok(named.includes('docs/spread.md#restoring-shards'));
  assert.ok(named.includes('docs/recovery.md#two-histories'));
});

test('the README lists every page', async () => {
  const [, index] = (await read('README.md')).split('## Documentation');
  assert.deepEqual(
    (await filesIn('docs', /^(?:guide\/)?[\w-]+\.md$/)).filter((file) => !index.includes(`(${file})`)),
    [],
  );
});
