// Debian packages. apt runs with private package lists and a private download folder, so only `aptInstall` changes the machine or
// takes a system lock.

import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ask, run } from '../lib/run.mjs';
import { say } from '../lib/terminal.mjs';

const LOCK_TIMEOUT_SECONDS = 600;
const NETWORK_HINT = 'check that apt can reach its mirror, then run the same command again.';

export const hasApt = () => ask('apt-get', ['--version']) !== undefined;

/** Whether system packages may be installed: as root, unless SNOWGLOBE_SYSTEM_PACKAGES=0. */
export const canInstall = () => process.env.SNOWGLOBE_SYSTEM_PACKAGES !== '0' && process.getuid?.() === 0 && hasApt();

/** Runs `work` with current package lists. It receives apt's options for using them, and a temporary folder. */
async function withPackageLists(work) {
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-apt-'));
  try {
    // As root, apt downloads as an unprivileged user.
    chmodSync(folder, 0o755);
    for (const name of ['lists', 'archives']) mkdirSync(join(folder, name, 'partial'), { recursive: true });
    const config = join(folder, 'apt.conf');
    const settings = [
      `Dir::State::Lists "${join(folder, 'lists')}";`,
      `Dir::Cache "${folder}";`,
      // Container images disable this cache, and each query then parses the lists again.
      'Dir::Cache::pkgcache "pkgcache.bin";',
      'Acquire::Languages "none";',
      `DPkg::Lock::Timeout "${LOCK_TIMEOUT_SECONDS}";`,
      // These hooks act on the system's lists and downloads.
      ...['Pre-Invoke', 'Post-Invoke', 'Post-Invoke-Success'].map((hook) => `#clear APT::Update::${hook};`),
    ];
    writeFileSync(config, `${settings.join('\n')}\n`);
    const options = ['-q', '-c', config];
    await run('Debian: download the package lists', 'apt-get', [...options, 'update'], { hint: NETWORK_HINT });
    return await work(options, folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Installs packages on the system, after announcing it. Waits if another process holds the dpkg lock. */
export async function aptInstall(what, packages) {
  say(`${what} is missing. Installing system packages: ${packages.join(' ')}. SNOWGLOBE_SYSTEM_PACKAGES=0 prevents this.`);
  await withPackageLists((options) =>
    run(`Debian: install ${what}`, 'apt-get', [...options, 'install', '-y', '--no-install-recommends', ...packages], {
      env: { DEBIAN_FRONTEND: 'noninteractive' },
      hint: `run \`apt-get install ${packages.join(' ')}\` to see the cause, then run the same command again.`,
    }),
  );
}

/**
 * Downloads packages without installing them, and passes the paths of the archives to `use`. `choose` selects the packages; it receives
 * a function that lists a package with all its dependencies. Shared libraries that they need and the system lacks are added.
 */
export function aptDownload(what, choose, use) {
  return withPackageLists(async (options, folder) => {
    const query = (command, args, pattern) => {
      const output = ask(command, [...options, ...args], { env: { ...process.env, LC_ALL: 'C' } }) ?? '';
      return [...output.matchAll(pattern)].map(([, name]) => name);
    };
    const chosen = choose((name) => query('apt-cache', ['depends', '--recurse', '--important', name], /^(\w\S*)$/gm));
    // An upgrade has the installed version in square brackets, and does not match.
    const missing = query('apt-get', ['install', '--simulate', '--no-install-recommends', ...chosen], /^Inst (lib\S+) \(/gm);
    const packages = new Set([...chosen, ...missing.filter((name) => !name.endsWith('-dev'))]);
    const cwd = join(folder, 'archives');
    await run(`Debian: download ${what}`, 'apt-get', [...options, 'download', ...packages], { cwd, hint: NETWORK_HINT });
    const archives = readdirSync(cwd).filter((name) => name.endsWith('.deb'));
    return use(archives.map((name) => join(cwd, name)));
  });
}
