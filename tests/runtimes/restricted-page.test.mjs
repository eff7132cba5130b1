// Pages that may do less than others: a strict content security policy, a frame without an origin, blocked site data.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { launchChromium, launchShell } from '../support/chromium.mjs';
import { packedProject } from '../support/packed.mjs';
import { servePages } from '../support/page-server.mjs';
import { EXPECTED } from './smoke.mjs';

const ENTRY = '/node_modules/snowglobe/dist/entries/browser.js';
const HEAD = '<!doctype html><meta charset="utf-8"><link rel="icon" href="data:,">';
const policy = (sources) => ({ 'content-security-policy': `default-src 'none'; img-src data:; script-src ${sources}` });

/** Runs in a page: the whole program, or why there was no database. */
async function program([entry, options]) {
  const [snowglobe, { smoke }] = await Promise.all([import(entry), import('/smoke.mjs')]);
  try {
    if (options === undefined) return await smoke(snowglobe);
    await (await snowglobe.Snowglobe.open(options)).close();
    return 'opened';
  } catch (error) {
    const { name, reason, message } = error;
    return { name, reason, message, isStorageError: error instanceof snowglobe.StorageError };
  }
}

describe('a page', () => {
  let packed;
  let server;
  let browser;
  before(async () => {
    packed = await packedProject();
    server = await servePages(packed.project, {
      '/': HEAD,
      '/least': { body: HEAD, headers: policy("'self' 'wasm-unsafe-eval'; connect-src 'self'") },
      '/unconnected': { body: HEAD, headers: policy("'self' 'wasm-unsafe-eval'") },
      '/less': { body: HEAD, headers: policy("'self'; connect-src 'self'") },
      '/frame': `${HEAD}<iframe sandbox="allow-scripts" src="/"></iframe>`,
    });
    browser = await launchShell();
  });
  after(async () => {
    await browser?.close();
    server?.stop();
    await packed?.remove();
  });

  async function open(path, { context } = browser) {
    const page = await context.newPage();
    await page.goto(server.address + path);
    return page;
  }

  test("needs 'wasm-unsafe-eval' and connect-src in a strict content security policy, and nothing else", async () => {
    assert.deepEqual(await (await open('/least')).evaluate(program, [ENTRY]), EXPECTED);
    const { message } = await (await open('/less')).evaluate(program, [ENTRY]);
    assert.match(message, /Content-Security-Policy forbids WebAssembly: add 'wasm-unsafe-eval' to its script-src/);
    const blocked = await (await open('/unconnected')).evaluate(program, [ENTRY]);
    assert.equal(blocked.name, 'ModuleLoadError');
    assert.match(blocked.message, /Content-Security-Policy must allow the request: connect-src 'self'/);
  });

  const isDenied = ({ message, ...error }) => {
    assert.deepEqual(error, { name: 'StorageError', reason: 'denied', isStorageError: true });
    assert.match(message, /denies storage to this page.*storage: 'memory'/);
  };

  test('in a sandboxed frame is told that it may store nothing, and may do without', async () => {
    const [, frame] = (await open('/frame')).frames();
    for (const storage of ['indexeddb', 'auto']) isDenied(await frame.evaluate(program, [ENTRY, { storage }]));
    assert.equal(await frame.evaluate(program, [ENTRY, { storage: 'memory' }]), 'opened');
  });

  test('whose site data are blocked is told so too', async (t) => {
    const preferences = { profile: { default_content_setting_values: { cookies: 2 } } };
    const blocking = await launchChromium({ preferences });
    t.after(() => blocking.close());
    isDenied(await (await open('/', blocking)).evaluate(program, [ENTRY, { storage: 'indexeddb' }]));
  });
});
