// snapshot.txt lists the public API, so that a commit shows each change of it.
// `UPDATE_API=1 node --test tests/js/public-api/public-api.test.mjs` rewrites it.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { packageRoot } from '../../support/package.mjs';
import { startServer } from '../../support/server.mjs';
import { runWarmCommand } from '../../support/warm-process.mjs';
import { declaredApi } from './declarations.mjs';

const file = new URL('snapshot.txt', import.meta.url);
const readSnapshot = () => readFileSync(file, 'utf8').split(/\r?\n/).filter(Boolean);
const recorded = (kind) => readSnapshot().flatMap((line) => (line.startsWith(`${kind} `) ? [line.slice(kind.length + 1)] : []));

const manifest = JSON.parse(readFileSync(join(packageRoot, 'package.json'), 'utf8'));
const entries = Object.entries(manifest.exports).filter(([, conditions]) => conditions.types !== undefined);
const specifier = (path) => `snowglobe${path.slice(1)}`;

function check(kind, lines) {
  const [before, now] = [new Set(recorded(kind)), new Set(lines)];
  if (process.env.UPDATE_API) {
    const others = readSnapshot().filter((line) => !line.startsWith(`${kind} `));
    return writeFileSync(file, `${[...others, ...[...now].map((line) => `${kind} ${line}`)].sort().join('\n')}\n`);
  }
  const changes = { added: [...now.difference(before)], removed: [...before.difference(now)] };
  assert.deepEqual(changes, { added: [], removed: [] }, `record these with UPDATE_API=1: ${JSON.stringify(changes, null, 1)}`);
}

test('entry files', () => {
  const files = (path, target) =>
    typeof target === 'string'
      ? [`${path} ${target}`]
      : Object.entries(target).flatMap(([key, to]) => files(`${path} ${key}`, to));
  check('file', [...files('exports', manifest.exports), ...files('bin', manifest.bin)]);
});

test('exported values', async () => {
  const names = entries.map(async ([path]) =>
    Object.keys(await import(specifier(path))).map((name) => `${specifier(path)} ${name}`),
  );
  check('export', (await Promise.all(names)).flat());
});

test('declarations', () => {
  // Those of `snowglobe/core` re-export the main entry's.
  const declared = entries.filter(([path]) => path !== './core');
  check(
    'type',
    declaredApi(Object.fromEntries(declared.map(([path, { types }]) => [specifier(path), join(packageRoot, types)]))),
  );
});

test('commands and flags', async () => {
  const help = async (...args) => {
    const { code, stdout, stderr } = await runWarmCommand([...args, '--help']);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const flags = [];
  for (const command of ['serve', 'console', 'status', 'import', 'export', 'copy', 'restore', 'archive', 'rehearse', 'shake']) {
    const listed = (await help(command)).match(/(?<=^ {2,6}(?:-\w, )?)--[a-z-]+( [A-Z])?/gm);
    // The parser accepts them all: it would reject an unknown flag before it prints the help.
    await help(command, ...listed.flatMap((flag) => flag.split(' ')));
    flags.push(...listed.map((flag) => `${command} ${flag.split(' ')[0]}`));
  }
  check('flag', flags);
});

// Routes cannot be listed from outside: add a new one to the snapshot by hand.
test('routes', async (t) => {
  const buckets = mkdtempSync(join(tmpdir(), 'snowglobe-api-'));
  const server = await startServer('--memory', '--control', '--buckets', buckets);
  t.after(async () => {
    await server.stop();
    rmSync(buckets, { recursive: true });
  });
  const routes = recorded('route');
  assert.notEqual(routes.length, 0);
  for (const route of routes) {
    const [method, path, status, target] = route.split(' ');
    // The body is malformed, so that no method has an effect.
    const headers = { ...(target && { 'x-amz-target': target }), 'content-type': 'application/x-amz-json-1.0' };
    const response = await fetch(server.endpoint + path, { method, headers, body: method === 'POST' ? '[' : undefined });
    const body = response.status < 400 ? await response.body.cancel() : await response.text();
    assert.equal(response.status, Number(status), route);
    assert.doesNotMatch(body ?? '', /UnknownOperation/, route);
  }
});
