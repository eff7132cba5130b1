// npm dependencies, exactly as the lock files say. The root's are needed by everything; those of tests/runtimes, tests/packaging,
// tests/stacks, tests/libraries, scripts/tools, site and bench are large and installed only by the commands that use them.

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { inRoot } from '../lib/paths.mjs';
import { run } from '../lib/run.mjs';
import { fingerprint, unlessDone } from '../lib/stamp.mjs';
import { StepFailed } from '../lib/terminal.mjs';
import { installThroughCache } from './cached-installs.mjs';
import { missingPackages } from './missing-packages.mjs';

// Under `npm run`, npm says where it lies itself; that spares a search on PATH and npm.cmd on Windows.
const npm = process.env.npm_execpath?.endsWith('npm-cli.js') ? [process.execPath, process.env.npm_execpath] : ['npm'];

/** npm with these arguments, as command and arguments. */
export const npmCommand = (...args) => [npm[0], [...npm.slice(1), ...args]];

/** A package's own command, run by this very Node. */
export function nodeTool(path, ...args) {
  return [process.execPath, [inRoot('node_modules', ...path.split('/')), ...args]];
}

/** A command of a package in scripts/tools. */
export const extraTool = (path, ...args) => nodeTool(`../scripts/tools/node_modules/${path}`, ...args);

/** They override the user's configuration, and that of an npm command which runs this one. */
const COMPLETE = [
  '--include=dev',
  '--include=optional',
  '--include=peer',
  '--legacy-peer-deps=false',
  '--dry-run=false',
  '--global=false',
];

const isInstalled = (folder) => missingPackages(inRoot(folder)).length === 0;

async function installAndBuild(folder, what, built, isLowPriority) {
  const cwd = inRoot(folder);
  const title = `npm dependencies: ${what}`;
  // npm was seen to report success with most packages missing: then it is asked once more.
  for (let attempt = 0; attempt < 2 && !isInstalled(folder); attempt += 1) {
    const hint = `check the network; if package.json was changed, run \`npm install\` in ${cwd} once to update its lock file.`;
    const command = npmCommand('ci', ...COMPLETE, '--ignore-scripts', '--no-progress', '--loglevel=error');
    await run(title, ...command, { cwd, hint, isLowPriority });
  }
  const [first, ...others] = missingPackages(cwd);
  if (first !== undefined) {
    throw new StepFailed(
      `${title}: npm has not installed ${first}${others.length > 0 ? ` and ${others.length} more` : ''}.`,
      'check the network and `npm config list`, then run the same command again.',
    );
  }
  // Install scripts do not run; these packages are useless without theirs.
  for (const name of built) {
    await run(`npm dependencies: build ${name}`, ...npmCommand('rebuild', name, '--ignore-scripts=false'), {
      cwd,
      hint: `see the log; building ${name} may need a C++ compiler and Node's headers.`,
    });
  }
}

async function install(folder, what, { built = [], outputs = [], isLowPriority } = {}) {
  const at = (name) => join(folder, name);
  const manifests = [
    at('package.json'),
    at('package-lock.json'),
    at('.npmrc'),
    ...(folder === '.' ? ['www/package.json'] : []),
  ];
  const name = `npm-${what}`;
  const print = fingerprint(manifests, [process.version, process.platform, process.arch]);
  const modules = inRoot(folder, 'node_modules');
  const stamp = join(modules, '.snowglobe-stamp');
  // It survives a manual `npm install` that removes packages.
  if (!isInstalled(folder)) rmSync(stamp, { force: true });
  await unlessDone({ name, print, outputs: [modules, ...outputs], stamp }, async () => {
    const work = () => installAndBuild(folder, what, built, isLowPriority);
    await (existsSync(modules) ? work() : installThroughCache({ name, print, folder: modules }, work));
    // A workspace may have packages of its own, which are not in the cache.
    if (!isInstalled(folder)) await work();
  });
}

const NODE_MAJOR = 26;

export function checkNodeVersion(version = process.versions.node) {
  if (Number.parseInt(version, 10) >= NODE_MAJOR) return;
  throw new StepFailed(
    `The build needs Node ${NODE_MAJOR} or later, and this is ${version}.`,
    'install a current Node (https://nodejs.org), and run the same command again.',
  );
}

export async function ensureNpm({ isLowPriority } = {}) {
  checkNodeVersion();
  await install('.', 'build and tests', { isLowPriority });
}

export const ensureRuntimes = () => install('tests/runtimes', 'Deno, Bun and workerd', { built: ['bun'] });
export const ensurePackaging = () => install('tests/packaging', 'Vite, Workbox, Next.js, Vue, SvelteKit, Vitest and Jest');
export const ensureLibraries = () => install('tests/libraries', 'the libraries to be used with the package');
export const ensureTools = () => install('scripts/tools', 'publint and TypeDoc');
export const ensureSite = () => install('site', 'VitePress');
export const ensurePeers = () => install('bench', 'the databases to measure beside', { built: ['better-sqlite3'] });
export const ensureStacks = () => install('tests/stacks', 'current Next.js, SvelteKit and Wrangler');

/** Examples have no lock file, because users copy them. This one links pkg/, so build that first. */
export function ensureTodoExample() {
  const cwd = inRoot('examples', 'todo');
  const flags = [...COMPLETE, '--ignore-scripts', '--no-audit', '--no-fund', '--no-update-notifier', '--loglevel=error'];
  return unlessDone(
    {
      name: 'npm-todo',
      print: fingerprint(['examples/todo/package.json'], [process.version, process.platform, process.arch]),
      outputs: [join(cwd, 'node_modules', 'wrangler')],
      stamp: join(cwd, 'node_modules', '.snowglobe-stamp'),
    },
    () => run('npm dependencies: examples/todo', ...npmCommand('install', ...flags), { cwd, hint: 'check the network.' }),
  );
}
