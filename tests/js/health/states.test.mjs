// Enters and leaves each state of docs/reference/errors.md, on the deployments of the model. MODEL_DEPLOYMENT selects some.

import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { deploymentsIn, FLAGS } from '../model/processes.mjs';

const MAIN = fileURLToPath(new URL('states/main.mjs', import.meta.url));
/** These add only an archive, time slices or further databases to another deployment. */
const VARIANTS = ['archived', 'archived-object', 'sliced', 'tenants'];

const all = deploymentsIn(new URL('../model/', import.meta.url)).filter((name) => !VARIANTS.includes(name));

for (const name of process.env.MODEL_DEPLOYMENT?.split(',') ?? all) {
  test(`${name} reports and leaves each of its degraded states`, () => {
    execFileSync(process.execPath, [...FLAGS, MAIN, name], { stdio: 'pipe' });
  });
}
