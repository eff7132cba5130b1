// A sync server on loopback, and a page that Vite has built with its defaults.

import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Snowglobe } from 'snowglobe';
import { createSyncServer, syncTable } from 'snowglobe/sync/server';
import { build } from 'vite';
import { WebSocketServer } from 'ws';
import { unfollowed } from '../js/sync/support.mjs';
import { packageRoot } from '../support/package.mjs';
import { servePages } from '../support/page-server.mjs';

const TableName = 'Tasks';
export const template = [
  {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: ['list', 'id'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
    KeySchema: [
      { AttributeName: 'list', KeyType: 'HASH' },
      { AttributeName: 'id', KeyType: 'RANGE' },
    ],
  },
];

const FILES = {
  'index.html': '<!doctype html><link rel="icon" href="data:,"><script type="module" src="/main.js"></script>',
  'open.js': `import { openReplica } from 'snowglobe/sync';
    export const open = ({ tab = '', ...options }) => openReplica({
      name: 'tasks', template: ${JSON.stringify(template)}, version: 1, user: 'ann', url: '/sync', pollMs: 3_600_000,
      headers: async () => ({ 'x-tab': tab }), ...options,
    });`,
  'worker.js': `import { Snowglobe } from 'snowglobe/core';
    import { open } from './open.js';
    Snowglobe.serve(open(JSON.parse(name)), globalThis);`,
  'main.js': `import { connect } from 'snowglobe/connect';
    import { Snowglobe } from 'snowglobe/core';
    import { open } from './open.js';
    const start = (options) => new Worker(new URL('./worker.js', import.meta.url), { name: JSON.stringify(options), type: 'module' });
    const openers = { page: open, worker: (options) => connect(() => start(options)).ready() };
    Object.assign(globalThis, { Snowglobe, openers, errors: [] });
    for (const type of ['error', 'unhandledrejection']) addEventListener(type, ({ message, reason }) => errors.push(message ?? String(reason)));`,
};

/** Resolves to the folder of the built page. */
export async function buildPage(files = FILES) {
  const root = mkdtempSync(join(tmpdir(), 'snowglobe-sync-'));
  process.once('exit', () => rmSync(root, { recursive: true }));
  cpSync(packageRoot, join(root, 'node_modules', 'snowglobe'), { recursive: true });
  for (const [name, source] of Object.entries(files)) writeFileSync(join(root, name), source);
  await build({ root, configFile: false, logLevel: 'warn' });
  return join(root, 'dist');
}

let built;

/** A test can set `site.intercept(response, handle, message)` to respond in place of the server, and can clear `site.hasSockets`. */
export async function serveSync(t) {
  const db = await Snowglobe.open({ storage: 'memory', template: [...template, syncTable] });
  const versions = new Set();
  const validate = ({ version, changes }) => {
    versions.add(version);
    return changes.every(({ newItem }) => newItem?.id !== 'invalid') || 'Invalid task';
  };
  // The tests count the items of responses, and a stream would repeat some.
  const sync = createSyncServer({
    db: unfollowed(db),
    template,
    validate,
    authorize: ({ user, Key }) => Key.list === user.id && 'write',
  });
  async function route(request, response) {
    const message = await text(request);
    site.senders.add(request.headers['x-tab']);
    const handle = () => sync.handle(message, { id: 'ann' });
    if (site.intercept) await site.intercept(response, handle, message);
    else response.end(await handle());
  }
  built ??= buildPage();
  const { address, server, stop } = await servePages(await built, {
    '/sync': route,
    '/other': '<!doctype html><link rel="icon" href="data:,">Sign in',
    '/sign-out': { body: '', headers: { 'clear-site-data': '"storage"', 'cache-control': 'no-store' } },
  });
  const hints = new WebSocketServer({ server, verifyClient: () => site.hasSockets });
  const sockets = new Set();
  hints.on('connection', async (socket) => {
    socket.on('close', () => sockets.delete(socket));
    await once(socket, 'message');
    sockets.add(socket);
    socket.send('wake');
  });
  sync.onChange(() => {
    for (const socket of sockets) socket.send('wake');
  });
  t.after(() => {
    for (const socket of hints.clients) socket.terminate();
    stop();
    return db.close();
  });
  const site = {
    url: `${address}/index.html`,
    hasSockets: true,
    sockets,
    versions,
    senders: new Set(),
    put: (id, fields) =>
      sync.transactWrite({ TransactItems: [{ Put: { TableName, Item: { list: 'ann', id, n: 1, ...fields } } }] }),
    async counters() {
      const { Items } = await db.documentClient().scan({ TableName, ProjectionExpression: 'id, n', ConsistentRead: true });
      return Object.fromEntries(Items.map(({ id, n }) => [id, n]));
    },
  };
  return site;
}
