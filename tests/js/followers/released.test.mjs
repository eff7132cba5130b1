// A follower written against tests/released/followers.json and follower-hello.json alone, as a process of that release would be. It imports no part of the protocol.
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { readJson } from '../../released/values.mjs';
import { load } from '../support/compiled.mjs';
import { read } from './counters.mjs';
import { sharedDirectory } from './support.mjs';

const fixture = JSON.parse(readFileSync(new URL('../../released/followers.json', import.meta.url), 'utf8'));
const bytesOf = (base64) => Buffer.from(base64, 'base64');

async function* framesOf(socket) {
  let rest = Buffer.alloc(0);
  for await (const chunk of socket) {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 8) {
      const jsonEnd = 8 + rest.readUInt32LE(0);
      const end = jsonEnd + rest.readUInt32LE(4);
      if (rest.length < end) break;
      yield { json: rest.toString('utf8', 8, jsonEnd), bytes: rest.subarray(jsonEnd, end) };
      rest = rest.subarray(end);
    }
  }
}

async function openFixture(t) {
  const { directory, open, lock } = sharedDirectory(t);
  for (const [path, content] of Object.entries(fixture.files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), bytesOf(content));
  }
  return { directory, lock, db: await open({ encryptionKey: bytesOf(fixture.masterKey) }) };
}

/** Proves write access to the owner of the fixture's database. */
async function handshake(t, opened) {
  const { directory, lock, db } = opened ?? (await openFixture(t));
  const { token, followers, sockets } = lock();
  assert.equal(followers, fixture.lock.followers);
  const [address] = fixture.addresses[process.platform] ?? fixture.addresses.darwin;
  assert.equal(sockets[0], address.replace(fixture.lock.token, token));
  const socket = connect({ path: sockets[0] });
  t.after(() => socket.destroy());
  const frames = framesOf(socket);
  const receive = async (kind) => {
    const { value } = await frames.next();
    return value === undefined || value.json.includes(`"kind":"${kind}"`) ? value : receive(kind);
  };
  const send = (message, bytes = Buffer.alloc(0)) => {
    const json = Buffer.from(JSON.stringify(message));
    socket.write(Buffer.concat([Buffer.from(Uint32Array.of(json.length, bytes.length).buffer), json, bytes]));
  };
  const [{ nonce }, own] = [JSON.parse((await receive('challenge')).json), 'f'.repeat(32)];
  const proofFile = join(directory, `LOCK.${token}.${nonce}`);
  writeFileSync(proofFile, '');
  send({ kind: 'created', nonce: own });
  await receive('deleted');
  assert.equal(existsSync(proofFile), false);
  assert.deepEqual((await receive('key')).bytes, bytesOf(fixture.wrappedKey));
  const proofOf = (role) =>
    createHmac('sha256', bytesOf(fixture.dataKey)).update(`snowglobe ${role} ${token} ${nonce} ${own}`).digest();
  return { db, send, receive, proofOf, nonce };
}

test('the addresses of a token are as released', async () => {
  const { addressesOf } = await load('hosts/followers/address.js');
  for (const [platform, addresses] of Object.entries(fixture.addresses))
    assert.deepEqual(addressesOf(fixture.lock.token, { platform, versions: { node: '24.0.0' } }), addresses);
});

test('a released follower joins, and its retry is executed only if it cannot have been forgotten', async (t) => {
  const { db, send, receive, proofOf } = await handshake(t);
  send({ kind: 'proof', proof: ['bytes', 32] }, proofOf('follower'));
  assert.deepEqual((await receive('proof')).bytes, proofOf('owner'));
  send(fixture.hello);
  assert.equal(JSON.parse((await receive('welcome')).json).content.status.writers, fixture.writers);
  const retry = (writers) => send({ kind: 'direct', content: { ...fixture.request, writers } }, bytesOf(fixture.requestBytes));
  retry(fixture.writers - 50);
  assert.match((await receive('error')).json, /InternalServerError/);
  for (const writers of [fixture.writers - 49, fixture.writers - 50]) {
    retry(writers);
    await receive('result');
  }
  assert.equal(await read(db), 2);
  send({ kind: 'acquire', name: 'any', number: 1 });
  assert.equal((await receive('grant')).json, '{"kind":"grant","number":1,"isGranted":true}');
});

test('write access without the data key is not enough', async (t) => {
  const { send, receive, proofOf } = await handshake(t);
  send({ kind: 'proof', proof: ['bytes', 32] }, proofOf('owner'));
  assert.equal(await receive('proof'), undefined);
});

test('each handshake has a new challenge, so a proof cannot be replayed', async (t) => {
  const opened = await openFixture(t);
  const [first, second] = [await handshake(t, opened), await handshake(t, opened)];
  assert.notEqual(first.nonce, second.nonce);
});

test('an owner raises its id above the latest one that a released follower knows', async (t) => {
  const [opened, hello] = [await openFixture(t), readJson('follower-hello')];
  async function join() {
    const { send, receive, proofOf } = await handshake(t, opened);
    send({ kind: 'proof', proof: ['bytes', 32] }, proofOf('follower'));
    await receive('proof');
    send(hello);
    return { receive, owner: JSON.parse((await receive('welcome')).json).content.owner };
  }
  const { owner, receive } = await join();
  assert.ok(owner < hello.content.latest);
  assert.ok(await receive('leave'));
  assert.ok((await join()).owner > hello.content.latest);
});
