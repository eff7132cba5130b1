// A real process, in any runtime, that has a directory open and runs the commands that it is sent.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { load } from '../js/support/compiled.mjs';

const program = (entry, directory) => `
  import { readFileSync } from 'node:fs';
  import { createInterface } from 'node:readline';
  import { Snowglobe } from ${JSON.stringify(entry)};
  const [directory, TableName] = [${JSON.stringify(directory)}, 'Items'];
  const db = await Snowglobe.open({ storage: { directory } });
  db.on('storage', () => {});
  await db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  const lock = () => readFileSync(directory + '/LOCK', 'utf8');
  const commands = {
    put: () => db.documentClient().put({ TableName, Item: { id: 0, value: Math.random() } }),
    read: () => db.documentClient().get({ TableName, Key: { id: 0 }, ConsistentRead: true }),
    close: () => db.close(),
    async readUntilHeartbeat() {
      for (const first = lock(); lock() === first; await commands.read()) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    },
  };
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(await commands[line]().then(() => 'ok', (error) => error.reason ?? error.cause?.reason ?? error.message));
  }`;

export async function startOwner(t, { command: [runtime, ...args], entry, env }, directory) {
  writeFileSync(`${directory}.mjs`, program(entry, directory));
  // In a group of its own, because Deno is started by a wrapper.
  const options = { cwd: dirname(directory), env, detached: true, stdio: ['pipe', 'pipe', 'inherit'] };
  const child = spawn(runtime, [...args, `${directory}.mjs`], options);
  const closed = once(child, 'close');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  // Windows has no process groups.
  const target = process.platform === 'win32' ? child.pid : -child.pid;
  const signal = (name) => child.exitCode === null && child.signalCode === null && process.kill(target, name);
  const kill = () => signal('SIGKILL') && closed;
  t.after(kill);
  const send = async (command) => {
    child.stdin.write(`${command}\n`);
    return (await lines.next()).value;
  };
  assert.equal(await send('read'), 'ok');
  return { send, signal, kill };
}

export function editLock(directory, changes) {
  const path = join(directory, 'LOCK');
  writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), ...changes }));
}

/** Stops an owner, takes its directory as if from another container, and lets it continue. */
export async function checkTakeover(t, runtime, directory) {
  const [{ Folder }, { realHost }] = [await load('hosts/directory/folder.js'), await load('hosts/directory/folder-host.js')];
  const host = await realHost();
  const elsewhere = { ...host, identity: { ...host.identity, host: 'elsewhere', system: 'another container' } };
  const owner = await startOwner(t, runtime, directory);
  assert.equal(await owner.send('put'), 'ok');
  owner.signal('SIGSTOP');
  // A last heartbeat may still have been in flight.
  const open = () => Folder.open(directory, true, elsewhere);
  const successor = await open().catch(open);
  owner.signal('SIGCONT');
  assert.deepEqual([await owner.send('read'), await owner.send('put'), await owner.send('close')], ['taken', 'taken', 'ok']);
  await successor.put('key', Uint8Array.of(1));
  await successor.close();
}
