// A directory with handles in this process and in others.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Snowglobe } from 'snowglobe';
import { tuningFlags } from '../../support/package.mjs';
import { optionsOf } from './counters.mjs';

export const needsSignals = { skip: process.platform === 'win32' && 'not applicable: Windows cannot stop a process' };

export async function until(condition) {
  while (!(await condition())) await sleep(10);
}

export const versionChange = (db) => new Promise((resolve) => db.on('versionchange', resolve));

export function sharedDirectory(t, folder = tmpdir()) {
  const parent = mkdtempSync(join(folder, 'snowglobe-followers-'));
  const directory = join(parent, 'data');
  // Idle handles do not keep the process alive while a test waits for an event.
  const timer = setInterval(() => {}, 1_000);
  const cleanups = [];
  t.after(async () => {
    await Promise.allSettled(cleanups.map((cleanUp) => cleanUp()));
    clearInterval(timer);
    rmSync(parent, { recursive: true, force: true });
  });
  const start = ([command, ...args], options) => {
    const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'], ...options });
    const exited = once(child, 'exit').then(([code]) => code);
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    const line = async () => (await lines.next()).value;
    const next = async () => JSON.parse(await line());
    const kill = () => child.kill('SIGKILL') && exited;
    const send = (command) => {
      child.stdin.write(`${command}\n`);
      return next();
    };
    cleanups.push(kill);
    return { child, exited, kill, line, next, send };
  };
  return {
    parent,
    directory,
    start,
    lock: () => JSON.parse(readFileSync(join(directory, 'LOCK'), 'utf8')),
    async open(options, Class = Snowglobe) {
      const db = await Class.open(optionsOf(directory, options));
      cleanups.push(() => db.close());
      return db;
    },
    peer: (options = {}) =>
      start([process.execPath, ...tuningFlags, join(import.meta.dirname, 'peer.mjs'), directory, JSON.stringify(options)]),
  };
}
