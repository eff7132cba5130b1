// Identifiers that only their randomness keeps apart. With a constant, everything works until two writers meet.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { load } from '../support/compiled.mjs';

const { newIncarnation } = await load('database/archive/layout.js');
const { Reserve } = await load('database/owner/reserve.js');
const { Anchor } = await load('database/shared-log/anchor.js');
const { commitProbeKey, probeKey, randomId } = await load('database/shared-log/keys.js');
const { Ballots } = await load('database/storage/encryption/ballots.js');
const { newToken } = await load('hosts/directory/folder-lock.js');
const { proveAccess } = await load('hosts/followers/handshake.js');
const { LiveForwarder } = await load('integrations/cloudflare/object/spread/live.js');
const { checkSpread } = await load('integrations/cloudflare/object/spread/options.js');

const query = new TextEncoder().encode(JSON.stringify({ operation: 'Query', bytes: [] }));
const env = { SHOP: { get() {}, idFromName() {}, idFromString: String } };

/** Each starts from the same state at every call. */
const SOURCES = {
  'incarnations of one millisecond': () => newIncarnation(0),
  "ids of a shared store's instances": randomId,
  'keys that probe a shared store': () => probeKey('db'),
  'keys that probe its commits': () => commitProbeKey('db'),
  async 'ids of shared databases with one name'() {
    const storage = new MemoryBucket();
    await new Anchor(storage, 'db').create(-1);
    return [...storage.values].join();
  },
  'ballots of one round': () => new Ballots(new MemoryBucket(), 'db', 'db/ballot/').start(),
  "tokens of a directory's lock": newToken,
  async "nonces of a follower's handshake"() {
    const [received, sent] = [[{ kind: 'challenge', nonce: '0'.repeat(32) }, { kind: 'unexpected' }], []];
    const link = { next: async () => received.shift(), send: (message) => sent.push(message) };
    const host = { paths: { join: String }, files: { writeFile: async () => {}, unlink: async () => {} } };
    await assert.rejects(proveAccess(link, { host, root: 'data', token: '' }), /handshake failed/);
    return sent[0].nonce;
  },
  'tickets of forwarded live queries': () => new LiveForwarder(undefined, undefined, () => {}).grant(query),
  "seeds of a shard's ids": () => checkSpread({ binding: 'SHOP' }, env, 'id').engineOption().entropy,
};

for (const [name, generate] of Object.entries(SOURCES)) {
  test(`${name} differ, even if Math.random() repeats`, async (t) => {
    t.mock.method(Math, 'random', () => 0.5);
    assert.notEqual(await generate(), await generate());
  });
}

test('a reserve keeps its size in a storage that compresses', async () => {
  const storage = new MemoryBucket();
  const bytes = await new Reserve(storage, 'db').resize(200_000);
  assert.equal(bytes, 200_000);
  assert.ok(gzipSync(Buffer.concat([...storage.values.values()])).length >= bytes);
});
