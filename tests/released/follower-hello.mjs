// The hello of a follower whose previous owner had its clock in the year 2100. `node tests/released/follower-hello.mjs` wrote
// follower-hello.json on the build of d2c99c2f. It is never written again.

import { mkdtemp, rm } from 'node:fs/promises';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Snowglobe } from 'snowglobe';
import { add, optionsOf } from '../js/followers/counters.mjs';
import { writeJson } from './values.mjs';

const { now } = Date;
const aheadMs = Date.UTC(2100, 0, 1) - now();
Date.now = () => now() + aheadMs;

let hello;
const { write } = Socket.prototype;
Socket.prototype.write = function (chunk, ...rest) {
  hello ??= /\{"kind":"broadcast","content":\{"kind":"who"[^}]*"latest":[1-9][^}]*\}\}/.exec(Buffer.from(chunk))?.[0];
  return write.call(this, chunk, ...rest);
};

const directory = await mkdtemp(join(tmpdir(), 'snowglobe-hello-'));
const open = () => Snowglobe.open(optionsOf(directory));
const [owner, ...followers] = [await open(), await open(), await open()];
await owner.close();
for (const db of followers) await add(db);
for (const db of followers) await db.close();
await rm(directory, { recursive: true });
await writeJson('follower-hello', JSON.parse(hello));
