// The package from git and from the checkout's own archive, as people get it that is on no registry.

import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { cache, root } from '../../scripts/lib/paths.mjs';
import { result } from '../support/result.mjs';
import { isFullScale } from '../support/scale.mjs';
import { TOOL_TUNING } from '../support/tool-project.mjs';

const run = promisify(execFile);

const PROGRAM = `
import { Snowglobe } from 'snowglobe';
const db = await Snowglobe.open();
await db.createTable({
  TableName: 'Things',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
});
const doc = db.documentClient();
await doc.put({ TableName: 'Things', Item: { pk: 'a', n: 1 } });
console.log('RESULT ' + JSON.stringify((await doc.get({ TableName: 'Things', Key: { pk: 'a' } })).Item));
await db.close();`;

/** A repository with the files of this checkout as they are, committed or not. */
function repository(place) {
  const git = (...args) => execFileSync('git', args, { cwd: place, stdio: ['ignore', 'pipe', 'inherit'] });
  git('init', '--quiet');
  git('config', 'core.compression', '0');
  git(`--work-tree=${root}`, 'add', '--all');
  git('-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit', '--quiet', '--message', 'all');
  git('checkout-index', '--all');
}

describe('npm', () => {
  let folder;
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'snowglobe-git-'));
    await mkdir(join(folder, 'repository'));
    repository(join(folder, 'repository'));
  });
  after(() => rm(folder, { recursive: true, force: true }));

  /** npm's own variables would tell it that it runs within the checkout. */
  function environment(more) {
    const own = Object.entries(process.env).filter(([name]) => !/^npm_|^NODE_TEST_CONTEXT$|^INIT_CWD$/i.test(name));
    return { ...Object.fromEntries(own), ...TOOL_TUNING, SNOWGLOBE_CACHE: cache, npm_config_prefer_offline: 'true', ...more };
  }

  /** Installs into a project of its own, and does there what people do first. */
  async function check(name, spec) {
    const project = join(folder, name);
    await mkdir(project);
    await writeFile(join(project, 'package.json'), JSON.stringify({ name: 'project', private: true, type: 'module' }));
    await run('npm', ['install', '--no-audit', '--no-fund', spec], { cwd: project, env: environment() });
    await writeFile(join(project, 'main.js'), PROGRAM);
    assert.deepEqual(await result(process.execPath, ['main.js'], project, environment()), { pk: 'a', n: 1 });

    const server = spawn('npx', ['snowglobe', 'serve', '--port', '0', '--memory'], {
      cwd: project,
      env: environment(),
      stdio: ['ignore', 'pipe', 'inherit'],
      detached: true,
    });
    const ended = once(server, 'close');
    try {
      const [line] = await once(createInterface({ input: server.stdout }), 'line');
      const page = await fetch(line.replace('listening on ', ''), { headers: { accept: 'text/html' } });
      assert.match(await page.text(), /<title>/);
    } finally {
      process.kill(-server.pid, 'SIGTERM');
      await ended;
    }
  }

  test('installs the package from git, and builds it', { timeout: 600_000 }, async () => {
    await check('from-git', `git+file://${join(folder, 'repository')}`);
  });

  // An installation from git packs its clone in the same way.
  if (isFullScale) {
    test('packs the checkout as the package', { timeout: 600_000 }, async () => {
      const packed = join(folder, 'packed');
      await mkdir(packed);
      await run('npm', ['pack', '--pack-destination', packed], { cwd: root, env: environment() });
      const [archive] = await readdir(packed);
      await check('from-archive', join(packed, archive));
    });
  }

  test('says why the package could not be built', async () => {
    const bin = join(folder, 'bin');
    await mkdir(bin);
    const programs = ['node', 'npm', 'git', 'sh'].map((name) => [name, execFileSync('which', [name]).toString().trim()]);
    for (const [name, path] of programs) await symlink(path, join(bin, name));
    const env = environment({ PATH: bin, HOME: folder, SNOWGLOBE_CACHE: join(folder, 'cache'), WASM_TARGET_RUSTUP: '0' });
    const failure = await run('npm', ['pack'], { cwd: join(folder, 'repository'), env }).catch((error) => error);
    assert.match(failure.stderr, /Hint: .*(Rust|rustup)/);
  });
});
