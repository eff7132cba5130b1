// The written tables of operations and faults are complete, and links lead somewhere. Lint checks the generated pages.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { shake } from 'snowglobe/testing';
import { page } from '../../support/manual.mjs';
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

test('emulation.md has every fault of shake', async () => {
  const documented = await rows('reference/emulation');
  const faults = await known(() => shake(() => undefined, { faults: ['unknown'] }));
  // `extended` is a set of the others.
  assert.deepEqual(
    faults.filter((name) => name !== 'extended' && !documented.has(name)),
    [],
  );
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
    ...['README.md', 'CONTRIBUTING.md', 'CHANGELOG.md', '.github/SECURITY.md'],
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

test('the packed pages link only to packed files', async () => {
  const packed = ['README.md', ...JSON.parse(await read('package.json')).files];
  const isPacked = ({ href }) => packed.some((path) => `${href}/`.startsWith(`${new URL(path, root).href}/`));
  const pages = [...packed.filter((file) => file.endsWith('.md')), ...(await filesIn('docs', /\.md$/))];
  const dead = [];
  for (const from of pages) {
    for (const [link, file] of (await read(from)).matchAll(/\]\(([^)#:]+)[#)]/g)) {
      const [inCheckout, inPackage] = [from, `pkg/${from}`].map((path) => new URL(file, new URL(path, root)));
      if (!isPacked(inCheckout) || !existsSync(inPackage)) dead.push(`${from}: ${link}`);
    }
  }
  assert.deepEqual(dead, []);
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
  assert.ok(named.includes('docs/preview/spread.md#restoring-shards'));
  assert.ok(named.includes('docs/reference/archive.md#two-histories'));
});

test('the contents list every page', async () => {
  for (const [contents, folder, pattern] of [
    ['index', 'docs', /^(?!index\.md|internals\b|reference.api[/\\]).*\.md$/],
    ['reference/api', 'docs/reference', /^api[/\\].*\.md$/],
  ]) {
    const listed = [...(await page(contents)).matchAll(/^- \[.+?\]\((.+?)\)/gm)].map(([, file]) => `${folder}/${file}`);
    const files = (await filesIn(folder, pattern)).map((file) => file.replaceAll('\\', '/'));
    assert.deepEqual(
      files.filter((file) => !listed.includes(file)),
      [],
    );
  }
});
