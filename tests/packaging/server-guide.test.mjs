// docs/guide/frameworks.md with the current frameworks. Each production build runs without its project, where the installed package would hide a missing file.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { launchLightChromium } from '../support/chromium.mjs';
import { openTable } from '../support/console-panel.mjs';
import { createInArchive } from '../support/disposable.mjs';
import { filesOf } from '../support/manual.mjs';
import { cli } from '../support/package.mjs';
import { guide, serverProject } from '../support/server-project.mjs';

async function request(server, path, body) {
  // After a stall, the server could close an idle connection just as it is reused.
  const headers = { 'content-type': 'application/json', connection: 'close' };
  const response = await fetch(server.url + path, { method: body ? 'POST' : 'GET', headers, body: JSON.stringify(body) });
  assert.equal(response.status, 200, server.output());
  return response.text();
}

const add = async (server, text) => JSON.parse(await request(server, '/api/notes', { text })).text;
const shown = async (server) => [...(await request(server, '/')).matchAll(/<li>(.*?)<\/li>/g)].map(([, text]) => text).sort();

async function checkPageAndRoute(app, program) {
  const server = await app.serve(program);
  assert.deepEqual(await shown(server), []);
  await add(server, 'Hello');
  assert.deepEqual(await shown(server), ['Hello']);
  await server.kill();

  // This time the route opens the database.
  const restarted = await app.serve(program);
  await add(restarted, 'World');
  assert.deepEqual(await shown(restarted), ['Hello', 'World']);
}

/** Returns the second server, which has started on an empty directory. */
async function checkShutdown(app, program, more) {
  const variables = { DATA_DIR: join(app.root, 'disposable'), ARCHIVE_DIR: join(app.root, 'archive') };
  await createInArchive(Snowglobe, { name: 'shop', archive: { storage: { directory: variables.ARCHIVE_DIR } } });
  const server = await app.serve(program, { ...variables, ...more });
  // The page's handle is the owner, and the route's may be a follower.
  await shown(server);
  const acknowledged = [];
  for (let n = 0; n < 30; n += 1) acknowledged.push(await add(server, `note ${n}`));
  const racing = add(server, 'racing').then(
    (text) => acknowledged.push(text),
    () => {},
  );
  assert.deepEqual(await server.kill('SIGTERM'), [0, null], server.output());
  await racing;
  assert.doesNotMatch(server.output(), /before the last writes/);
  await rm(variables.DATA_DIR, { recursive: true });

  const restarted = await app.serve(program, variables);
  assert.deepEqual(
    (await shown(restarted)).filter((text) => acknowledged.includes(text)),
    acknowledged.sort(),
  );
  return restarted;
}

/** Kills `victim` while both servers write, and returns the acknowledged texts. */
async function writeAndKill(victim, survivor, round) {
  const acknowledged = [];
  const write = async (server, writer) => {
    for (let n = 0; n < 6; n += 1) {
      acknowledged.push(await add(server, `${round} ${writer} ${n}`));
      if (writer === 'a' && n === 2) await victim.kill();
    }
  };
  // With `connection: close`, Node's `fetch` accepts a chunked body that the kill has truncated, and parsing it fails.
  const disconnected = (error) => assert.ok(error instanceof TypeError || error instanceof SyntaxError, error);
  await Promise.all([write(survivor, 'a'), write(survivor, 'b'), write(victim, 'c').catch(disconnected)]);
  return acknowledged;
}

describe('Next.js', () => {
  const SERVER = '.next/standalone/server.js';
  let app;
  before(async () => {
    app = await serverProject('Next.js');
    await app.shell('. ./build-next.sh');
    assert.ok(!existsSync(join(app.root, 'data')), 'the build has opened the database');
    await app.deploy('.next/standalone');
  });
  afterEach(async () => {
    await app.stop();
    await rm(join(app.root, 'data'), { recursive: true, force: true });
  });
  after(() => app?.remove());

  test('a page and a route share the directory', () => checkPageAndRoute(app, SERVER));

  test('SIGTERM archives every note, or warns if Next.js handles the signal itself', async () => {
    const unprepared = await checkShutdown(app, SERVER, { NEXT_MANUAL_SIG_HANDLE: 'true' });
    await add(unprepared, 'last');
    await unprepared.kill('SIGTERM');
    assert.match(unprepared.output(), /before the last writes/);
  });

  test('two processes count in one key-value store', async () => {
    const servers = await Promise.all([app.serve(SERVER), app.serve(SERVER)]);
    const visit = (server) => request(server, '/api/visits', {});
    assert.deepEqual((await Promise.all([...servers, ...servers].map(visit))).sort(), ['1', '2', '3', '4']);
    await servers[0].kill();
    assert.equal(await visit(servers[1]), '5');
  });

  test('the console shows the writes of two processes, and killing either loses nothing', async (t) => {
    const servers = await Promise.all([app.serve(SERVER), app.serve(SERVER)]);
    const acknowledged = [await add(servers[0], 'first')];

    const args = filesOf(guide)['console.sh'].trim().split(' ').slice(2);
    const { url } = await app.start([cli, ...args], /(http:\S+#token=\w+)\s/);
    const browser = await launchLightChromium();
    t.after(() => browser.close());
    browser.context.setDefaultTimeout(120_000);
    const page = await browser.context.newPage();
    await page.goto(url);
    await openTable(page, 'Notes');
    await page.getByRole('grid').getByText('first').waitFor();
    acknowledged.push(await add(servers[1], 'second'));
    await page.getByRole('grid').getByText('second').waitFor();

    for (const [round, victim] of Object.entries({ follower: 1, owner: 0, successor: 1 })) {
      acknowledged.push(...(await writeAndKill(servers[victim], servers[1 - victim], round)));
      servers[victim] = await app.serve(SERVER);
      const texts = await shown(servers[victim]);
      // A write that was in flight in the killed process may be there too.
      assert.deepEqual(
        texts.filter((text) => acknowledged.includes(text)),
        acknowledged.sort(),
      );
      await page.locator(`[role=grid][aria-rowcount="${texts.length + 1}"]`).waitFor();
    }
  });
});

test('SvelteKit: a page and a route share the directory, and SIGTERM archives every note', async (t) => {
  const html = '<html><head>%sveltekit.head%</head><body><div>%sveltekit.body%</div></body></html>';
  const app = await serverProject('SvelteKit', { 'src/app.html': html });
  t.after(app.remove);
  await app.shell('npx vite build');
  await app.deploy('build', 'package.json', 'node_modules/snowglobe');
  await checkPageAndRoute(app, 'build');
  await checkShutdown(app, 'build');
});
