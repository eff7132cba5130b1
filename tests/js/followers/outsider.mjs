// A process of a user who may read the test's directory, but not write it. It uses only the socket that the directory's lock names.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { Snowglobe } from 'snowglobe';
import { NOBODY } from '../../support/other-user.mjs';
import { load } from '../support/compiled.mjs';
import { optionsOf } from './counters.mjs';

const [directory] = process.argv.slice(2);
const { encodeFrame, FrameReader } = await load('hosts/followers/frames.js');
// That user may be unable to read the package, so all of it is loaded first.
await (await Snowglobe.open(optionsOf(`${directory}.other`))).close();
process.setgid(NOBODY.gid);
process.setuid(NOBODY.uid);

const [path] = JSON.parse(readFileSync(`${directory}/LOCK`, 'utf8')).sockets;
const nonce = '0'.repeat(32);
const framesOf = (...messages) => Buffer.concat(messages.flatMap(encodeFrame));
const received = new Set();

/** Resolves when the other end has closed the socket. */
function exchange(socket, bytes) {
  const reader = new FrameReader(Infinity);
  socket.on('data', (chunk) => [...reader.read(chunk)].map(({ kind }) => received.add(kind)));
  socket.on('error', () => {}).write(bytes);
  return new Promise((resolve) => socket.on('close', resolve));
}

const commands = {
  open: () => Snowglobe.open(optionsOf(directory)).catch(({ reason }) => reason),
  async skipProof() {
    const hello = { kind: 'broadcast', content: { kind: 'who', from: 1, protocol: 3, version: 9 } };
    const inputs = [framesOf(hello), framesOf({ kind: 'created', nonce }, { kind: 'proof' }, hello), Buffer.alloc(1e6, 0x7f)];
    for (const bytes of inputs) await exchange(connect({ path }), bytes);
  },
  /** Returns how many of 200 silent connections were still open after a later one had been accepted. */
  async crowd() {
    let open = 0;
    for (let count = 0; count < 200; count += 1) {
      const socket = connect({ path });
      open += 1;
      void exchange(socket, '').then(() => (open -= 1));
      await once(socket, 'data');
    }
    await commands.skipProof();
    return open;
  },
  async listen() {
    const bytes = framesOf({ kind: 'challenge', nonce }, { kind: 'deleted' }, { kind: 'key' }, { kind: 'proof' });
    await once(createServer((socket) => exchange(socket, bytes)).listen({ path }), 'listening');
  },
  received: () => [...received],
};

for await (const line of createInterface({ input: process.stdin }))
  console.log(JSON.stringify((await commands[line]()) ?? null));
