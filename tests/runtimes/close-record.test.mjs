// Bun and Deno write the close record of a directory, and reject a backup that is copied over later files.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { template } from '../js/followers/counters.mjs';
import { sharedDirectory } from '../js/followers/support.mjs';
import { packageRoot } from '../support/package.mjs';

const bin = (name) => join(import.meta.dirname, 'node_modules/.bin', name);
const COMMANDS = {
  Bun: [bin('bun')],
  Deno: [bin('deno'), 'run', '--no-prompt', '--node-modules-dir=manual', '--allow-read=.', '--allow-write=.'],
};
const env = { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };

/** Prints the number of items or the error's reason, for a read-only opening and after a put. */
const PROGRAM = `import { Snowglobe } from 'snowglobe';
const [storage, template] = [{ directory: 'data' }, ${JSON.stringify(template)}];
const { TableName } = template;
async function count(options) {
  const db = await Snowglobe.open({ storage, ...options });
  if (!options.readOnly) await db.documentClient().put({ TableName, Item: { id: crypto.randomUUID() } });
  return db.scan({ TableName }).then(({ Count }) => Count).finally(() => db.close());
}
const reasonOf = ({ reason }) => reason;
console.log(JSON.stringify([await count({ readOnly: true }).catch(reasonOf), await count({ template }).catch(reasonOf)]));
`;

for (const [name, [command, ...args]] of Object.entries(COMMANDS)) {
  test(`${name} rejects a backup among later files`, async (t) => {
    const { parent, directory } = sharedDirectory(t);
    await cp(packageRoot, join(parent, 'node_modules/snowglobe'), { recursive: true });
    await writeFile(join(parent, 'main.mjs'), PROGRAM);
    const run = async () =>
      JSON.parse((await promisify(execFile)(command, [...args, 'main.mjs'], { cwd: parent, env })).stdout);
    assert.deepEqual(await run(), ['failed', 1]);
    await cp(directory, join(parent, 'backup'), { recursive: true });
    assert.deepEqual(await run(), [1, 2]);
    await cp(join(parent, 'backup'), directory, { recursive: true });
    assert.deepEqual(await run(), ['damaged', 'damaged']);
    await rm(join(directory, 'JOURNAL.new'));
    assert.deepEqual(await run(), [2, 3]);
  });
}
