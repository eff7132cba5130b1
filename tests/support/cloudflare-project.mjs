// A Cloudflare project with the packed package, and with the tools of tests/runtimes or those of tests/stacks.

import { execFile } from 'node:child_process';
import { mkdir, readdir, symlink, writeFile } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { inRoot } from '../../scripts/lib/paths.mjs';
import { packedProject } from './packed.mjs';

/** The tools contact no other host, and see none of the user's accounts. */
export function cloudflareEnvironment(project) {
  const isInherited = ([name]) => !/^(?:AWS_|CLOUDFLARE_|NODE_TEST_CONTEXT$)/.test(name);
  return {
    ...Object.fromEntries(Object.entries(process.env).filter(isInherited)),
    PATH: [join(project, 'node_modules', '.bin'), dirname(process.execPath), process.env.PATH].join(delimiter),
    NODE_OPTIONS: '',
    // See workerd-flags.mjs.
    MINIFLARE_WORKERD_V8_FLAGS: '--single-threaded-gc',
    NO_COLOR: '1',
    // Node then compiles Wrangler's megabytes of source once for a run.
    NODE_COMPILE_CACHE: join(process.env.TEST_SHARED ?? project, '.compile-cache'),
    CI: 'true',
    XDG_CONFIG_HOME: join(project, '.config'),
    SNOWGLOBE_CACHE: join(project, '.cache'),
    WRANGLER_SEND_METRICS: 'false',
    WRANGLER_SEND_ERROR_REPORTS: 'false',
    // The update check is part of the banner.
    WRANGLER_HIDE_BANNER: 'true',
    CLOUDFLARE_CF_FETCH_ENABLED: 'false',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: join(project, '.config', 'none'),
    AWS_SHARED_CREDENTIALS_FILE: join(project, '.config', 'none'),
    npm_config_offline: 'true',
    npm_config_update_notifier: 'false',
  };
}

/** With `hasStacks`, it has the packages of tests/stacks, such as Vitest and the Agents SDK. */
export async function cloudflareProject({ hasStacks } = {}) {
  const tools = inRoot('tests', hasStacks ? 'stacks' : 'runtimes', 'node_modules');
  const packed = await packedProject();
  const { project } = packed;
  const modules = join(project, 'node_modules');
  for (const name of await readdir(tools)) {
    if (!name.startsWith('.')) await symlink(join(tools, name), join(modules, name));
  }
  for (const name of ['wrangler', 'esbuild', ...(hasStacks ? ['vitest'] : [])])
    await symlink(join(tools, '.bin', name), join(modules, '.bin', name));
  await symlink(inRoot('node_modules', 'typescript', 'bin', 'tsc'), join(modules, '.bin', 'tsc'));

  const environment = cloudflareEnvironment(project);
  return {
    ...packed,
    environment,

    /** Writes files by their paths in the project. */
    async write(files) {
      for (const [path, text] of Object.entries(files)) {
        await mkdir(dirname(join(project, path)), { recursive: true });
        await writeFile(join(project, path), text);
      }
    },

    /** Runs shell commands and returns their standard output. An error's message has all of the output. */
    async shell(script, env) {
      const options = { cwd: project, env: { ...environment, ...env }, timeout: 300_000 };
      const { stdout } = await promisify(execFile)('sh', ['-ec', script], options).catch((error) => {
        throw new Error(`${script}\n${error.stdout}\n${error.stderr}`);
      });
      return stdout;
    },
  };
}
