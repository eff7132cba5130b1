// A test for each deployment of a model, in a process of its own.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { basename } from 'node:path';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';

/** Less compilation and garbage collection saves over a third of the CPU time. */
export const FLAGS = [
  '--min-semi-space-size=32',
  '--max-semi-space-size=32',
  '--single-threaded-gc',
  '--wasm-tiering-budget=30000000',
];

export const deploymentsIn = (folder) => readdirSync(new URL('deployments', folder)).map((file) => basename(file, '.mjs'));

/** `folder` is a URL in the directory that has main.mjs and deployments/. */
export function testDeployments(title, folder) {
  const main = fileURLToPath(new URL('main.mjs', folder));
  const all = deploymentsIn(folder);
  const selected = process.env.MODEL_DEPLOYMENT?.split(',') ?? all;

  describe(title, { concurrency: availableParallelism() }, () => {
    for (const name of selected) {
      test(name, async ({ signal }) => {
        assert.ok(all.includes(name), `There is no deployment ${name}; use ${all.join(', ')}`);
        const child = spawn(process.execPath, [...FLAGS, main, name], { signal, stdio: ['ignore', 'pipe', 'pipe', 'ipc'] });
        let errors = '';
        child.stdout.pipe(process.stdout, { end: false });
        child.stderr.setEncoding('utf8').on('data', (chunk) => {
          errors += chunk;
          process.stderr.write(chunk);
        });
        const [code, cause] = await once(child, 'close');
        assert.ok(code === 0, `${name} ended with ${code ?? cause}:\n${errors.slice(0, 4_000)}`);
      });
    }
  });
}
