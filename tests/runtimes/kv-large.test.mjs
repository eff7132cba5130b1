// Large values of `snowglobe/kv` in workerd, and a chat backend on them in Node and in workerd.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { kvEntries, openKv } from 'snowglobe/kv';
import { followLive } from 'snowglobe/live';
import { addMessage, conversationsOf, deleteUser, intactMessages, toolResult } from '../js/kv/chat-backend.mjs';
import { temporaryDirectory } from '../js/kv/support.mjs';
import { scaled } from '../support/scale.mjs';
import { until } from '../support/storage.mjs';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const MB = 2 ** 20;
/** A list of 200 takes minutes to fill and to clear. */
const [LISTED, MESSAGES] = scaled([6, 6], [200, 100]);
/** Each stands for two large writes. Six exceed the requests that an isolate admits. */
const BURST = scaled(4, 10);
const range = (length) => Array.from({ length }, (_, at) => at);

let workerd;
before(async () => {
  const modules = await bundle({ entryPoints: [here('../workerd/kv-large.mjs')] });
  workerd = startWorkerd(worker(modules, ['KvObject', 'Spread']));
});
after(() => workerd?.dispose());

const send = (path, ...call) =>
  json(workerd.dispatchFetch(`http://worker/${path}`, { method: 'POST', body: JSON.stringify(call) }));

/** Local workerd does not enforce the 128 MB of an isolate. The rest must remain for JavaScript. */
async function assertFitsIsolate(name, megabytes = 96) {
  const bytes = await send(`${name}/memory`);
  assert.ok(bytes <= megabytes * MB, `wasm memory has ${bytes / MB} MB`);
}

async function follow(t, path, onEntries) {
  const url = new URL(path, await workerd.ready).href;
  t.after(followLive(url, ({ Items }) => onEntries(kvEntries(Items)), assert.ifError));
}

test('an object stores each form, and sends one to a page', async (t) => {
  assert.equal(await send('forms/outside', 'forms'), true);
  let entries;
  await follow(t, 'forms/live?prefix=large/bytes', (latest) => (entries = latest));
  await until(() => entries?.[0].value.length === 4_000_000);
});

test(`an object lists and clears ${LISTED} values`, async () => {
  await send('list/outside', 'fill', LISTED);
  assert.deepEqual([await send('list/outside', 'list'), await send('list/inside', 'list')], [LISTED, LISTED]);
  await assertFitsIsolate('list');
  await send('list/outside', 'clear');
  assert.deepEqual(await send('list/outside', 'keys'), []);
  await assertFitsIsolate('list');
});

test('20 concurrent writes succeed, from one request, from 20, and from inside', async () => {
  await Promise.all(range(20).map((at) => send('burst/outside', 'one', at)));
  assert.equal(await send('burst/outside', 'list'), 20);
  // Their responses exceed an RPC message, so they are streamed.
  assert.equal(await send('burst/outside', 'gather', 9), 9);
  await assertFitsIsolate('burst');
  for (const where of ['outside', 'inside']) assert.equal(await send(`burst/${where}`, 'burst', BURST), BURST, where);
  await assertFitsIsolate('burst');
});

/** `backend` has the functions of chat-backend.mjs, and `follow`, which passes each state of a user's conversations to a page. */
async function chat(backend) {
  let shown;
  const shows = (counts) => until(() => isDeepStrictEqual(shown, counts));
  await backend.follow(
    'ada',
    (entries) => (shown = entries.map(({ value }) => value.changedAt instanceof Date && value.count)),
  );
  await shows([]);
  await backend.addMessage('adam', 'a', 0);
  const counts = [];
  for (const number of range(MESSAGES)) {
    await backend.addMessage('ada', 'ab'[number % 2], number);
    counts[number % 2] = (counts[number % 2] ?? 0) + 1;
    await shows(counts);
  }
  const stored = [...(await backend.intactMessages('ada', 'a')), ...(await backend.intactMessages('ada', 'b'))];
  assert.deepEqual(new Set(stored), new Set(range(MESSAGES)));
  await backend.deleteUser('ada');
  await shows([]);
  assert.deepEqual(await backend.keys(), ['users/adam/conversations/a', 'users/adam/messages/a/000001']);
}

test('the chat backend in Node', async () => {
  await using kv = openKv({ storage: { directory: temporaryDirectory() } });
  await chat({
    follow: (user, show) => kv.watchList(conversationsOf(user), show),
    addMessage: (user, conversation, number) => addMessage(kv, user, conversation, { number, result: toolResult(number) }),
    intactMessages: (...args) => intactMessages(kv, ...args, isDeepStrictEqual),
    deleteUser: (user) => deleteUser(kv, user),
    keys: async () => (await Array.fromAsync(kv.scan(), ({ key }) => key)).sort(),
  });
});

test('the chat backend in workerd', async (t) => {
  const calls = ['addMessage', 'intactMessages', 'deleteUser', 'keys'].map((name) => [
    name,
    send.bind(null, 'chat/outside', name),
  ]);
  await chat({ ...Object.fromEntries(calls), follow: (user, show) => follow(t, `chat/live?user=${user}`, show) });
  await assertFitsIsolate('chat');
});

// It is last, because wasm memory never shrinks, and all its shards and their streams share the isolate.
test('shards split, and a transaction moves a value between them', async () => {
  await send('spread/outside', 'scatter', 5);
  assert.ok((await send('spread/shards')) > 1);
  assert.equal(await send('spread/outside', 'rotate', 5), 5);
  await assertFitsIsolate('spread', 112);
});
