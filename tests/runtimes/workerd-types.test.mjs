// The package's declarations as a Worker's compiler reads them: strict, with Cloudflare's types, and with the libraries' files checked too.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { inRoot } from '../../scripts/lib/paths.mjs';
import { packedProject } from '../support/packed.mjs';

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

test("a Durable Object compiles with Cloudflare's types", async (t) => {
  const { project, remove } = await packedProject();
  t.after(remove);
  const sources = ['typed.ts', 'typed-object.ts'];
  for (const file of sources) await copyFile(here(`workerd/${file}`), join(project, file));
  const compilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: false,
    noImplicitOverride: true,
    exactOptionalPropertyTypes: true,
    target: 'ES2022',
    lib: ['ES2022'],
    module: 'ESNext',
    moduleResolution: 'bundler',
    types: [],
  };
  const files = [...sources, here('node_modules/@cloudflare/workers-types/index.d.ts')];
  await writeFile(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
  const compiler = inRoot('node_modules', 'typescript', 'bin', 'tsc');
  const { stdout, code = 0 } = await promisify(execFile)(process.execPath, [compiler, '-p', project]).catch((error) => error);
  assert.deepEqual({ stdout, code }, { stdout: '', code: 0 });
});
