// The package as users get it: packed, and installed into a project of its own.

import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { packageRoot } from './package.mjs';
import { sharedFolder } from './shared-folder.mjs';

const run = promisify(execFile);
const npm = (args, cwd) => run('npm', [...args, '--no-audit', '--no-fund', '--loglevel=error', '--ignore-scripts'], { cwd });
const smoke = fileURLToPath(new URL('../runtimes/smoke.mjs', import.meta.url));

/** Packs pkg/ into a folder; answers the archive. */
export async function pack(folder) {
  await npm(['pack', packageRoot, '--pack-destination', folder], folder);
  const [archive] = await readdir(folder);
  return join(folder, archive);
}

/** Packs the package into an empty folder, and installs it in a project there. */
async function install(root) {
  const [archive, project] = [await pack(root), join(root, 'project')];
  await mkdir(project);
  await writeFile(join(project, 'package.json'), JSON.stringify({ name: 'project', private: true, type: 'module' }));
  await npm(['install', '--offline', archive], project);
  await cp(smoke, join(project, basename(smoke)));
}

/** A copy of the run's project with the packed package. It lies outside the checkout, so that nothing of that is found by accident. */
export async function packedProject() {
  const template = join(await sharedFolder('installed', install), 'project');
  const root = await mkdtemp(join(tmpdir(), 'snowglobe-packed-'));
  const project = join(root, 'project');
  // Node's own copy takes four times as long.
  await run('cp', ['-RPp', template, project]);
  return {
    project,
    installed: join(project, 'node_modules', 'snowglobe'),
    remove: () => rm(root, { recursive: true, force: true }),
  };
}
