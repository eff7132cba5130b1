// One sync server that the requests of a plain Worker share. There, a request can end while it holds a lock.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { add, message, partition, pushOf, range, template, verdicts } from '../js/sync/server-support.mjs';
import { packedProject } from '../support/packed.mjs';
import { bundleWorker } from '../support/workerd.mjs';
import { Miniflare } from './miniflare.mjs';

const WORKER = `import { Snowglobe } from 'snowglobe';
  import { createSyncServer, syncTable } from 'snowglobe/sync/server';
  const template = ${JSON.stringify(template)};
  const local = Snowglobe.lazy({ storage: 'memory', template: [...template, syncTable] });
  let abandon;
  const slow = (name) => async (input) => {
    if (name === 'transactWriteItems' && abandon) await new Promise(() => { abandon = abandon(new Response('{}')); });
    await scheduler.wait(1);
    return local[name](input);
  };
  const db = Object.fromEntries(['query', 'transactGetItems', 'transactWriteItems'].map((name) => [name, slow(name)]));
  const server = createSyncServer({ db, template, authorize: () => 'write', validate: ({ changes }) => changes[0].newItem.n <= 9 });
  export default {
    fetch(request) {
      const response = server.fetch(request, { id: 'ann' });
      return request.url.endsWith('abandon') ? new Promise((resolve) => { abandon = resolve; }) : response;
    },
  };`;

test('concurrent requests continue after a lock holder has ended, with one wasm module', async (t) => {
  const { project, remove } = await packedProject();
  t.after(remove);
  const entry = join(project, 'worker.js');
  await writeFile(entry, WORKER);
  const modules = await bundleWorker(entry, project);
  assert.equal(modules.length, 2);
  const miniflare = new Miniflare({ modules, cf: false, compatibilityDate: '2025-09-01' });
  t.after(() => miniflare.dispose());
  const send = async (body, path = '') => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: message(body) };
    return (await miniflare.dispatchFetch(`http://localhost/${path}`, init)).json();
  };
  await send(pushOf([add(1)], 'w0'), 'abandon');
  const responses = await Promise.all(range(10, (id) => send(pushOf([add(1)], `w${id}`))));
  assert.deepEqual(responses.flatMap(verdicts), ['1 Validation']);
  assert.equal((await send({ pull: [partition()] })).pull.pages[0].items[0].n.N, '9');
});
