// The demonstration's sign-in of examples/todo, in a local workerd. `dispatchFetch()` sends every URL there.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inRoot } from '../../scripts/lib/paths.mjs';
import { bundle, here, startWorkerd, worker } from './connect/workers.mjs';

const PULL = { protocol: 1, version: 0, user: 'alice', id: 'id', pull: [], writers: [] };

/** The example's own copy of the package may not be installed. */
const fromCheckout = {
  name: 'from-checkout',
  setup: ({ onResolve, resolve }) =>
    onResolve({ filter: /^snowglobe\// }, ({ path, kind, importer }) =>
      importer.startsWith(inRoot('examples')) ? resolve(path, { kind, resolveDir: here('.') }) : undefined,
    ),
};

test('?user= signs in only on a loopback host', async (t) => {
  const modules = await bundle({ entryPoints: [inRoot('examples', 'todo', 'sync', 'worker.js')], plugins: [fromCheckout] });
  const workerd = startWorkerd(
    worker(modules, [], { durableObjects: { TODO_LIST: { className: 'TodoList', useSQLite: true } } }),
  );
  t.after(() => workerd.dispose());
  const statuses = { localhost: 200, '127.0.0.1:8787': 200, '[::1]': 200, 'todo.test': 401, 'localhost.todo.test': 401 };
  for (const [host, status] of Object.entries(statuses)) {
    const response = await workerd.dispatchFetch(`http://${host}/sync?user=alice`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(PULL),
    });
    assert.equal(response.status, status, `${host}: ${await response.text()}`);
  }
});
