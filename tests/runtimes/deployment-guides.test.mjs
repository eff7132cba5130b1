// The program at the start of each deployment's page, with the packed package on its host. Each gets only the files of that section,
// so it must be complete.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { basename, delimiter, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { AwsClient } from 'aws4fetch';
import { inRoot } from '../../scripts/lib/paths.mjs';
import { findProgram } from '../../scripts/setup/conda.mjs';
import { cloudflareEnvironment, cloudflareProject } from '../support/cloudflare-project.mjs';
import { blocksOf, filesOf, firstSection, page } from '../support/manual.mjs';
import { CREDENTIALS, startS3 } from '../support/s3-server.mjs';
import { bundleWorker } from '../support/workerd.mjs';
import { Miniflare } from './miniflare.mjs';

const weed = await findProgram('weed');
const timeout = 240_000;

const aws = new AwsClient({ ...CREDENTIALS, retries: 0 });

let app;
let server;
before(async () => {
  [app, server] = await Promise.all([cloudflareProject(), weed && startS3(weed, (url, init) => aws.fetch(url, init))]);
});
after(() => Promise.all([app.remove(), server?.stop()]));

const write = (folder, text) =>
  app.write(Object.fromEntries(Object.entries(filesOf(text)).map(([file, code]) => [join(folder, file), code])));

const shell = (folder, script, env) =>
  app.shell(`cd ${folder}\n${script}`, {
    PATH: [app.environment.PATH, inRoot('tests', 'runtimes', 'node_modules', '.bin')].join(delimiter),
    NODE_OPTIONS: '',
    DENO_NO_UPDATE_CHECK: '1',
    DO_NOT_TRACK: '1',
    ...env,
  });

/** Runs the current `wrangler dev` until the test ends, and returns its origin. */
function wranglerDev(t, folder) {
  const flags = ['dev', '--ip', '127.0.0.1', '--port', '0', '--inspector-port', '0'];
  const wrangler = inRoot('tests', 'stacks', 'node_modules', '.bin', 'wrangler');
  const env = cloudflareEnvironment(app.project);
  const child = spawn(wrangler, flags, { cwd: join(app.project, folder), env, detached: true });
  const closed = once(child, 'close');
  t.after(async () => {
    if (child.exitCode === null) process.kill(-child.pid, 'SIGKILL');
    await closed;
  });
  return new Promise((resolve, reject) => {
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (text) => {
        output += text;
        const [, origin] = /Ready on (http:\S+)\s/.exec(output) ?? [];
        if (origin !== undefined) resolve(origin);
      });
    }
    closed.then(() => reject(new Error(output)), reject);
  });
}

const PROGRAMS = {
  async sync(_, section) {
    await app.write({ 'sync/sync.mjs': blocksOf(section)[0].code });
    for (const runtime of ['node', 'deno run -A', 'bun --no-install'])
      assert.equal(await shell('sync', `${runtime} sync.mjs`), 'ada\nConditionalCheckFailedException\n', runtime);
  },
  async server() {
    assert.equal(await shell('server', '. ./run.sh'), '1\n2\n3\n');
  },
  async cloudflare(t, section) {
    const printed = await (await fetch(await wranglerDev(t, 'cloudflare'), { method: 'POST' })).text();
    assert.ok(section.includes(`prints \`${printed}\``), printed);
  },
  async spread(t) {
    const origin = await wranglerDev(t, 'spread');
    const shards = async () => (await (await fetch(origin)).json()).length;
    assert.equal(await shards(), 1);
    while ((await shards()) < 3) await sleep(100);
  },
};

/** The pages in the table of deployments: their paths under docs/, by their names. */
async function deploymentPages() {
  const [, section] = (await page('guide/deployments')).split('## Choose a deployment');
  const [table] = /(^\|.*\n)+/m.exec(section);
  const links = [...table.matchAll(/^\|[^|]+\|[^|]*\]\(([\w./-]+)\.md\)/gm)];
  return Object.fromEntries(links.map(([, link]) => [basename(link), join('guide', link)]));
}

test('every deployment has a page that starts with a program', async () => {
  const pages = await deploymentPages();
  // Browsers run that of browser.md (tests/support/web-guide.mjs), and postgres/processes.test.mjs runs that of shared-stores.md.
  assert.deepEqual(Object.keys(pages).sort(), ['browser', 'shared-stores', ...Object.keys(PROGRAMS)].sort());
  for (const name of Object.values(pages)) {
    const isProgram = ({ code }) => /^import .+ from 'snowglobe/m.test(code);
    assert.ok(blocksOf(firstSection(await page(name))).some(isProgram), name);
  }
});

for (const [name, run] of Object.entries(PROGRAMS)) {
  test(`${name}.md: the first program runs`, { timeout }, async (t) => {
    const pages = await deploymentPages();
    const section = firstSection(await page(pages[name]));
    await write(name, section);
    await run(t, section);
  });
}

test('shared-stores.md: two processes count in Deno KV', { timeout }, async () => {
  const manual = await page('preview/shared-stores');
  await write('deno-kv', manual);
  const [, command] = /`(deno run [^`]+ main\.mjs)`/.exec(manual);
  assert.equal(await shell('deno-kv', `${command}\n${command}`), '1\n2\n');
});

test('shared-stores.md: the Worker counts in R2', { timeout }, async (t) => {
  await write('r2', await page('preview/shared-stores'));
  const modules = await bundleWorker(join(app.project, 'r2', 'worker.mjs'), app.project);
  const miniflare = new Miniflare({ modules, compatibilityDate: '2026-12-08', cf: false, r2Buckets: ['BUCKET'] });
  t.after(() => miniflare.dispose());
  for (const visits of [1, 2]) assert.equal(await (await fetch(await miniflare.ready)).json(), visits);
});

test('S3', { timeout, skip: !weed && 'SeaweedFS is missing' }, async (t) => {
  await write('s3', await page('preview/shared-stores'));
  const env = {
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    AWS_REGION: CREDENTIALS.region,
    BUCKET_URL: server.url,
  };
  await t.test('shared-stores.md: two processes count', async () => {
    assert.equal(await shell('s3', 'node s3.mjs; node s3.mjs', env), '1\n2\n');
  });
  await t.test('backup.md: the command restores a directory from its archive', async () => {
    await app.write({
      's3/s3-archive.mjs': filesOf(await page('guide/backup'))['s3-archive.mjs'],
      's3/count.mjs': blocksOf(await page('../README')).find(({ code }) => code.includes('kv.increment')).code,
    });
    const { origin, pathname } = new URL(server.url);
    const restore = `AWS_ENDPOINT_URL_S3=${origin} snowglobe restore --archive s3:/${pathname} --data ./data >&2`;
    assert.equal(
      await shell('s3', `node count.mjs; node s3-archive.mjs; rm -r data; ${restore}; node count.mjs`, env),
      '1\n2\n',
    );
  });
  await t.test('both work with temporary credentials', async (t) => {
    // SeaweedFS accepts only tokens that it has issued.
    const front = createServer(async (request, response) => {
      const { method, url, headers } = request;
      if (headers['x-amz-security-token'] !== 'token') return response.writeHead(403).end();
      const kept = Object.entries(headers).filter(([name]) => /^(?:range|if-none-match|content-md5)$/.test(name));
      const body = method === 'GET' ? undefined : await buffer(request);
      const reply = await aws.fetch(new URL(url, server.url).href, { method, body, headers: Object.fromEntries(kept) });
      response.writeHead(reply.status).end(await reply.bytes());
    });
    await once(front.listen(0, '127.0.0.1'), 'listening');
    t.after(() => front.close().closeAllConnections());
    const BUCKET_URL = `http://127.0.0.1:${front.address().port}${new URL(server.url).pathname}`;
    assert.equal(
      await shell('s3', 'node s3.mjs && node s3-archive.mjs', { ...env, BUCKET_URL, AWS_SESSION_TOKEN: 'token' }),
      '3\n',
    );
  });
});
