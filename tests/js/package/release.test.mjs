// The version, the licence notices, and the release workflow's step for npm. That publishes nothing: npm is either a shell function, or has a local registry that is empty.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { load } from 'js-yaml';
import { inRoot } from '../../../scripts/lib/paths.mjs';
import { filesUnder } from '../../../scripts/lib/stamp.mjs';
import { packPrebuilt, releaseNotes } from '../../../scripts/release.mjs';
import { checkNotices, NOTICES, noticesOf } from '../../../scripts/setup/notices.mjs';
import { packageRoot } from '../../support/package.mjs';
import { servePages } from '../../support/page-server.mjs';
import { isFullScale } from '../../support/scale.mjs';

const workflow = load(await readFile(new URL('../../../.github/workflows/release.yml', import.meta.url), 'utf8'));
const step = workflow.jobs.npm.steps.at(-1).run;
const skip = process.platform === 'win32' && 'not applicable: the step is a shell script';

/** A shell in an empty folder, without the user's configuration of npm. */
async function workspace(t) {
  const cwd = await mkdtemp(join(tmpdir(), 'snowglobe-publish-'));
  t.after(() => rm(cwd, { recursive: true }));
  const env = { PATH: process.env.PATH, HOME: cwd, GITHUB_EVENT_NAME: 'push', npm_config_update_notifier: 'false' };
  return {
    cwd,
    bash: (script, more) => promisify(execFile)('bash', ['--norc', '-ec', script], { cwd, env: { ...env, ...more } }),
  };
}

test('the manifests, lock files, changelog and guides have one version', async () => {
  const read = (file) => readFile(new URL(`../../../${file}`, import.meta.url), 'utf8');
  const { version } = JSON.parse(await read('package.json'));
  assert.doesNotThrow(() => releaseNotes(version));
  const places = {
    'package-lock.json': /"version": "(.+)"/,
    'Cargo.lock': /name = "snowglobe"\s+version = "(.+)"/,
    'tests/fuzz/Cargo.lock': /name = "snowglobe"\s+version = "(.+)"/,
    'CHANGELOG.md': /^## (\d\S+)/m,
    'docs/guide/deployments.md': /snowglobe-([\d.]+)\.tgz/,
  };
  for (const [file, pattern] of Object.entries(places)) assert.equal(pattern.exec(await read(file))?.[1], version, file);
  const rows = (await read('CHANGELOG.md')).split('\n').filter((line) => line.startsWith(`| ${version} |`));
  assert.equal(rows.length, 2, 'the tables of formats and of builds');
});

test('only a pushed tag publishes, and only if npm is configured', { skip }, async (t) => {
  const { bash } = await workspace(t);
  const npm = 'npm() { echo "$@"; }';
  for (const [env, isDryRun] of [
    [{ NPM_TRUSTED_PUBLISHER: '' }, true],
    [{ NPM_TRUSTED_PUBLISHER: 'true', GITHUB_EVENT_NAME: 'workflow_dispatch' }, true],
    [{ NPM_TRUSTED_PUBLISHER: 'true' }, false],
  ]) {
    const { stdout } = await bash(`${npm}\n${step}`, env);
    assert.match(stdout, /^publish .*--provenance/m);
    assert.equal(stdout.includes('--dry-run'), isDryRun, JSON.stringify(env));
  }
});

const PATCH = 'scripts/first-publication.patch';
const isPublished = !existsSync(inRoot(PATCH)) && 'not applicable: the package is published';

test('the patch for the first publication applies, and covers each page that says otherwise', {
  skip: skip || isPublished,
}, async () => {
  const git = async (...args) => (await promisify(execFile)('git', args, { cwd: inRoot() })).stdout;
  const patched = (await git('apply', '--check', '--numstat', PATCH)).match(/\S+$/gm);
  const pages = [inRoot('README.md'), ...filesUnder('docs')].filter((file) =>
    /not on the npm registry|from git or a tarball|is not this package/.test(readFileSync(file, 'utf8')),
  );
  assert.deepEqual(pages.sort(), patched.map((file) => inRoot(file)).sort());
});

test('the package has the notices of its crates, scripts and fonts, and a missing one fails the check', async (t) => {
  const text = await readFile(join(packageRoot, NOTICES), 'utf8');
  const names = [
    'lz4_flex',
    'serde-wasm-bindgen',
    'js-yaml',
    'preact',
    '@codemirror/view',
    '@fontsource-variable/atkinson-hyperlegible-next',
  ];
  for (const name of names) assert.match(text, new RegExp(`^${name} \\d`, 'm'));
  for (const part of ['SIL OPEN FONT LICENSE', 'The Rust Project Developers']) assert.ok(text.includes(part), part);
  assert.doesNotMatch(text, /vega-datasets/, 'the package bundles data without a licence');
  checkNotices(packageRoot);
  const { cwd } = await workspace(t);
  await writeFile(join(cwd, NOTICES), noticesOf([{ name: 'bare', version: '1.0.0', folder: cwd }]));
  assert.throws(() => checkNotices(cwd), /has no notice of bare 1\.0\.0/);
});

const FILES = ['dist/snowglobe_wasm_bg.wasm', 'dist/cli.js', 'console/index.html'];

/** The first bytes of some of the package's files, because npm takes many seconds to compress all of it. */
async function excerptIn(folder) {
  for (const file of FILES) {
    await mkdir(dirname(join(folder, file)), { recursive: true });
    await writeFile(join(folder, file), (await readFile(join(packageRoot, file))).subarray(0, 1_000));
  }
  return folder;
}

test('a dry run accepts the prebuilt archive, and uploads nothing', { skip }, async (t) => {
  const { cwd, bash } = await workspace(t);
  const registry = await servePages(cwd, {});
  t.after(registry.stop);
  const uploads = [];
  registry.server.on('request', ({ method, url }) => method === 'GET' || uploads.push(url));
  const source = isFullScale ? undefined : await excerptIn(join(cwd, 'excerpt'));
  await packPrebuilt(cwd, { GITHUB_SERVER_URL: 'https://git.example', GITHUB_REPOSITORY: 'owner/snowglobe' }, source);
  const manifest = JSON.parse((await bash('tar -xzOf ./*.tgz package/package.json')).stdout);
  assert.deepEqual([manifest.private, manifest.scripts], [undefined, undefined]);
  assert.equal(manifest.repository.url, 'git+https://git.example/owner/snowglobe.git');
  const { stdout, stderr } = await bash(step, { npm_config_registry: registry.address });
  assert.ok(stdout.includes(`+ snowglobe@${manifest.version}`), stdout);
  for (const text of [...FILES, '(dry-run)']) assert.ok(stderr.includes(text), text);
  assert.doesNotMatch(stderr, /auto-corrected/);
  assert.deepEqual(uploads, []);
});
