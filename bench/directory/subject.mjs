// A database in a process of its own, and the memory, writes and space that it uses.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ORDER_BYTES } from '../orders.mjs';

/** The process is suspended between commands. Otherwise it would merge for free during the others' turns, and slow them down. */
export class Subject {
  #plan;
  #child;
  #exited;
  #peakStoredBytes = 0;
  #itemsWritten = 0;

  /** @param {{name: string, build?: string, directory: string, count: number, cacheBytes: number, isIndexed: boolean}} plan */
  constructor(plan) {
    this.name = plan.name;
    this.#plan = plan;
    this.#child = fork(new URL('child.mjs', import.meta.url), [JSON.stringify(plan)], { serialization: 'advanced' });
    this.#exited = once(this.#child, 'exit');
    this.opened = this.#response();
  }

  call(command, argument) {
    this.#signal('SIGCONT');
    this.#child.send([command, argument]);
    return this.#response();
  }

  async turn({ request, inFlight }, length) {
    const { itemsWritten, ...times } = await this.call('turn', { request, inFlight, length });
    if (itemsWritten > this.#itemsWritten) this.#peakStoredBytes = Math.max(this.#peakStoredBytes, this.#storedBytes());
    this.#itemsWritten = itemsWritten;
    return times;
  }

  /** Since the process started. Only `space` is available outside Linux. */
  resources() {
    const space = this.#peakStoredBytes / (this.#plan.count * ORDER_BYTES);
    if (process.platform !== 'linux') return { space };
    const counter = (file, pattern) => Number(readFileSync(`/proc/${this.#child.pid}/${file}`, 'utf8').match(pattern)[1]);
    return {
      space,
      amplification: counter('io', /wchar:\s+(\d+)/) / (this.#itemsWritten * ORDER_BYTES),
      residentBytes: counter('status', /VmHWM:\s+(\d+)/) * 1024,
    };
  }

  async kill() {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }

  async #response() {
    const failed = this.#exited.then(([code, signal]) =>
      Promise.reject(new Error(`${this.name} ended with ${signal ?? code}`)),
    );
    const [{ result }] = await Promise.race([once(this.#child, 'message'), failed]);
    this.#signal('SIGSTOP');
    return result;
  }

  #signal(name) {
    if (process.platform !== 'win32') this.#child.kill(name);
  }

  #storedBytes() {
    const { directory } = this.#plan;
    const files = readdirSync(directory, { recursive: true }).map((name) =>
      statSync(join(directory, name), { throwIfNoEntry: false }),
    );
    return files.reduce((sum, file) => sum + (file?.isFile() ? file.size : 0), 0);
  }
}
