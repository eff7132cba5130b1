// A web project with the packed package and the tools of tests/packaging, by which it is built, served or tested.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { packageRoot, tuningFlags } from './package.mjs';
import { packedProject } from './packed.mjs';

const run = promisify(execFile);

export const VITE = 'node_modules/vite/bin/vite.js';
export const ANY_PORT = ['--host', '127.0.0.1', '--port', '0'];

/** Variables that save CPU time in a tool and its child processes. esbuild and tsc are Go programs. */
export const TOOL_TUNING = { NODE_OPTIONS: tuningFlags.map((flag) => JSON.stringify(flag)).join(' '), GOGC: '400' };

/** What a tool is run in: nothing of the test runner around it, and nobody is told of it. */
function environment() {
  const env = { ...process.env, ...TOOL_TUNING, NO_COLOR: '1', NEXT_TELEMETRY_DISABLED: '1', CI: 'true' };
  // No tool downloads anything, and Node would parse the certificates at every start.
  for (const name of ['NODE_TEST_CONTEXT', 'NODE_ENV', 'NODE_EXTRA_CA_CERTS']) delete env[name];
  return env;
}

/** The project, as `packedProject` makes it, with the tools that this folder of `tests` installs. */
export async function toolProject(folder = 'packaging') {
  const tools = fileURLToPath(new URL(`../${folder}/node_modules`, import.meta.url));
  const packed = await packedProject();
  const { project, installed } = packed;
  for (const name of await readdir(tools)) {
    const place = join(project, 'node_modules', name);
    if (!name.startsWith('.') && !existsSync(place)) await symlink(join(tools, name), place);
  }
  return {
    ...packed,

    /** Writes files by their paths in the project. */
    async write(files) {
      for (const [path, text] of Object.entries(files)) {
        await mkdir(dirname(join(project, path)), { recursive: true });
        await writeFile(join(project, path), text);
      }
    },

    /** Puts a link to the built package in the place of the installed one, as `npm link` does. */
    async link() {
      await rm(installed, { recursive: true });
      await symlink(packageRoot, installed);
    },

    /** Runs a Node program to its end; answers all that it printed. */
    async run(program, args, env, folder = '.') {
      const options = { cwd: join(project, folder), env: { ...environment(), ...env }, timeout: 120_000 };
      const { stdout, stderr } = await run(process.execPath, [...tuningFlags, join(project, program), ...args], options).catch(
        (error) => {
          throw new Error(`${program} ${args.join(' ')}:\n${error.stdout}\n${error.stderr}`);
        },
      );
      return stdout + stderr;
    },

    /** Starts a Node program that serves, and waits for a line that has its address. */
    async serve(program, args, folder = '.') {
      const child = spawn(process.execPath, [join(project, program), ...args], {
        cwd: join(project, folder),
        env: environment(),
        stdio: ['ignore', 'pipe', 'inherit'],
        detached: true,
      });
      const ended = once(child, 'close');
      const printed = [];
      for await (const line of createInterface({ input: child.stdout })) {
        printed.push(line);
        const address = /http:\/\/(?:localhost|127\.0\.0\.1):\d+/.exec(line)?.[0];
        if (address === undefined) continue;
        // What it prints from here on is nobody's concern, but must not stop it.
        child.stdout.resume();
        return {
          address: address.replace('localhost', '127.0.0.1'),
          async stop() {
            if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid, 'SIGTERM');
            await ended;
          },
        };
      }
      throw new Error(`${program} ${args.join(' ')} has not served:\n${printed.join('\n')}`);
    },
  };
}
