// A database in a web worker of Deno and of Bun, whose ports differ from those of Node and of browsers.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { packedProject } from '../support/packed.mjs';

const WORKER = `import { Snowglobe } from 'snowglobe';
  const db = await Snowglobe.open();
  await db.createTable({
    TableName: 'Notes',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  db.serve(globalThis);
  addEventListener('message', ({ data }) => data === 'serve' && db.serve(globalThis));`;

const MAIN = `import { Snowglobe } from 'snowglobe';
  const worker = new Worker(new URL('./worker.js', import.meta.url), { type: 'module' });
  const put = (db, id) => db.documentClient().put({ TableName: 'Notes', Item: { id } });
  const [first, second] = await Promise.all([Snowglobe.connect(worker), Snowglobe.connect(worker)]);
  await Promise.all([put(first, 'a'), put(second, 'b')]);
  await first.close();
  await put(second, 'c');
  await second.close();
  // Serving has stopped with the last connection.
  worker.postMessage('serve');
  const third = await Snowglobe.connect(worker);
  const { Items } = await third.documentClient().scan({ TableName: 'Notes' });
  console.log(Items.map(({ id }) => id).sort().join());
  await third.close();
  worker.terminate();`;

let packed;
before(async () => {
  packed = await packedProject();
  await writeFile(join(packed.project, 'worker.js'), WORKER);
  await writeFile(join(packed.project, 'main.js'), MAIN);
});
after(() => packed.remove());

const RUNTIMES = { deno: ['run', '--no-prompt', '--allow-read', '--node-modules-dir=manual'], bun: ['run'] };

for (const [runtime, args] of Object.entries(RUNTIMES)) {
  test(`${runtime}: connections share a worker, and it serves again after the last one`, async () => {
    const program = fileURLToPath(new URL(`node_modules/.bin/${runtime}`, import.meta.url));
    const env = { ...process.env, DENO_DIR: join(packed.project, '.deno'), DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };
    delete env.NODE_OPTIONS;
    const { stdout } = await promisify(execFile)(program, [...args, 'main.js'], { cwd: packed.project, env, timeout: 120_000 });
    assert.equal(stdout, 'a,b,c\n');
  });
}
