// The frame reader: round trips under random chunking, and damaged input. FRAME_SEEDS sets the number of seeds.
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { mock, test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { load } from '../support/compiled.mjs';
import { generator } from '../support/random.mjs';

// The package keeps the timers that it finds at its import.
const timers = [];
const fakeTimeout = mock.method(globalThis, 'setTimeout', (call) => timers.push(call) && {});
const { encodeFrame, FrameReader } = await load('hosts/followers/frames.js');
const { Link } = await load('hosts/followers/link.js');
fakeTimeout.mock.restore();

const SEEDS = Number(process.env.FRAME_SEEDS ?? scaled(500, 2_000));
const SCALARS = [undefined, null, true, 0, -1.5, 2 ** 53, NaN, -Infinity, 5n, '', 'bytes', 'é\ud800😀', new Date(1)];

function randomValue(random, depth = 0) {
  const list = () => Array.from({ length: random.below(4) }, () => randomValue(random, depth + 1));
  const entries = () => list().map((value) => [random.pick(['kind', '__proto__', 'toJSON', '0']), value]);
  const leaves = [() => random.pick(SCALARS), () => Uint8Array.from({ length: random.below(40) }, () => random.below(256))];
  const nodes = [list, () => Object.fromEntries(entries()), () => new Map(entries()), () => new Set(list())];
  return random.pick(depth < 3 ? [...leaves, ...nodes] : leaves)();
}

function feed(random, bytes, receive) {
  for (let at = 0, length; at < bytes.length; at += length) {
    length = 1 + random.below(random.pick([3, 50, 1_000]));
    receive(bytes.subarray(at, at + length));
  }
}

function fakeSocket() {
  const socket = Object.assign(new EventEmitter(), { unref: () => socket, destroy: () => (socket.destroyed = true) });
  return Object.assign(socket, { write: (_, done) => (socket.completeWrite = done) });
}

test('messages survive any chunking', () => {
  for (let seed = 0; seed < SEEDS; seed += 1) {
    const [random, reader, received] = [generator(seed), new FrameReader(Infinity), []];
    const messages = [0, 1, 2].map(() => randomValue(random));
    feed(random, Buffer.concat(messages.flatMap(encodeFrame)), (chunk) => received.push(...reader.read(chunk)));
    assert.deepEqual(received, messages, `seed ${seed}`);
  }
});

test('damaged input never throws, loses no earlier message, and closes an untrusted link within its limit', () => {
  for (let seed = 0; seed < SEEDS; seed += 1) {
    const [random, socket, received] = [generator(seed), fakeSocket(), []];
    const link = new Link(socket, true);
    link.listen((message) => received.push(message));
    const damaged = Buffer.concat(encodeFrame({ value: randomValue(random) }));
    for (let count = random.below(4); count >= 0; count -= 1)
      damaged[random.below(damaged.length)] = random.pick([random.below(256), random.pick(Buffer.from('[]{}",-9e'))]);
    const filler = Array(110).fill({}).flatMap(encodeFrame);
    feed(random, Buffer.concat([...encodeFrame({ seed }), damaged, ...filler]), (chunk) => socket.emit('data', chunk));
    assert.deepEqual([received[0], link.isOpen, socket.destroyed], [{ seed }, false, true]);
  }
  assert.deepEqual(Object.keys(Object.prototype), []);
});

test('a frame cannot refer to bytes outside itself', () => {
  for (const json of ['["bytes",1]', '["bytes",-4]', '["bytes","0"]', '["array",{"length":1e9}]', '["other"]', '']) {
    const frame = Buffer.concat([Uint8Array.of(json.length, 0, 0, 0, 0, 0, 0, 0), Buffer.from(json), ...encodeFrame({})]);
    assert.throws(() => new FrameReader(Infinity).read(frame).next(), json);
  }
});

test('a follower is dropped if it stops reading or keeps falling behind, but not if it is slow', () => {
  const bytes = new Uint8Array(70 * 2 ** 20);
  const survives = (eachSecond) => {
    const socket = fakeSocket();
    const link = new Link(socket, true);
    link.send({ bytes });
    for (let second = 0; second < 5; second += 1) {
      eachSecond(socket, link);
      for (const fire of timers.splice(0)) fire();
    }
    return link.isOpen;
  };
  const fallBehind = (socket, link) => socket.completeWrite() ?? link.send({ bytes });
  assert.deepEqual([() => {}, fallBehind, (socket) => socket.completeWrite()].map(survives), [false, false, true]);
});
