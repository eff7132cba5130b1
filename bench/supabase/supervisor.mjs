// Runs Deno processes as isolates, one at a time, under the limits of Supabase's edge runtime.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { inRoot } from '../../scripts/lib/paths.mjs';
import { MB } from './function/data.mjs';

export const DENO = inRoot('tests', 'runtimes', 'node_modules', 'deno-2.1', 'deno');
const SOFT = { cpuMs: 1_000, memory: 128 * MB };
const HARD = { cpuMs: 2_000, memory: 256 * MB };
const REQUEST_TIMEOUT_MS = 150_000;
const POLL_MS = 10;
const IDLE_POLL_MS = 250;

class Isolate {
  cpuMs = 0;
  memory = 0;
  rss = 0;
  /** Why it has ended. */
  ending;
  #child;
  #poller;
  #startMs = 0;
  #onMessage;
  /** Set during a request. */
  #deadline;

  async start(project, settings) {
    this.#child = spawn(DENO, ['run', '--allow-net=127.0.0.1', '--allow-env', '--allow-read=.', 'isolate.mjs'], {
      cwd: project,
      env: { DENO_DIR: join(project, 'cache'), DENO_NO_UPDATE_CHECK: '1', SETTINGS: JSON.stringify(settings) },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.closed = once(this.#child, 'close');
    this.#child.on('exit', (code, signal) => this.#end(`exit with ${code ?? signal}`));
    this.#child.stdin.on('error', (error) => this.#end(error.message));
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      const message = JSON.parse(line);
      if (message.memory) this.memory = message.memory;
      else this.#onMessage(message);
    });
    await this.#nextMessage();
    if (this.ending) throw new Error(`Deno did not start: ${this.ending}`);
    this.#startMs = this.#threadMs();
    this.#poller = setInterval(() => this.applyLimits(), POLL_MS);
  }

  #nextMessage() {
    return new Promise((resolve) => {
      this.#onMessage = resolve;
    });
  }

  #read(file) {
    return readFileSync(`/proc/${this.#child.pid}/${file}`, 'latin1');
  }

  /** Unlike `stat`, this file has only the main thread's time. */
  #threadMs() {
    return Number.parseInt(this.#read('schedstat'), 10) / 1e6;
  }

  applyLimits() {
    if (this.ending) return;
    this.cpuMs = this.#threadMs() - this.#startMs;
    const limits = this.#deadline === undefined ? SOFT : HARD;
    if (this.cpuMs >= limits.cpuMs) this.stop('CPU time');
    else if (this.memory >= limits.memory) this.stop('memory');
    else if (performance.now() > this.#deadline) this.stop('timeout');
  }

  async request(request) {
    const before = this.cpuMs;
    this.#deadline = performance.now() + REQUEST_TIMEOUT_MS;
    this.#child.stdin.write(`${JSON.stringify(request)}\n`);
    const response = await this.#nextMessage();
    // The hard limit may have passed since the last poll.
    this.applyLimits();
    const killedBy = this.ending;
    this.#deadline = undefined;
    this.applyLimits();
    return { ...response, killedBy, cpuMs: this.cpuMs - before };
  }

  stop(reason) {
    if (this.ending) return;
    this.rss = Number(/VmHWM:\s*(\d+)/.exec(this.#read('status'))?.[1] ?? 0) * 1024;
    this.#end(reason);
  }

  #end(reason) {
    this.ending ??= reason;
    clearInterval(this.#poller);
    this.#child.kill('SIGKILL');
    this.#onMessage({});
  }
}

export class Supervisor {
  /** The peaks of memory omit the current isolate. */
  totals = { isolates: 0, requests: 0, killed: 0, failed: 0, requestMs: 0, memory: 0, rss: 0 };
  /** The number of responses that had each problem of `status()`. */
  problems = new Map();
  #isolate;
  #project;
  #settings;

  constructor(project, settings) {
    this.#project = project;
    this.#settings = { ...settings, shiftMs: 0 };
  }

  now() {
    return Date.now() + this.#settings.shiftMs;
  }

  /** Sets the date of later isolates. */
  advanceTo(dateMs) {
    this.#settings.shiftMs += Math.max(0, Math.round(dateMs - this.now()));
  }

  async request(request) {
    const { totals, problems } = this;
    this.#isolate?.applyLimits();
    if (this.#isolate?.ending) await this.drop();
    if (this.#isolate === undefined) {
      this.#isolate = new Isolate();
      totals.isolates += 1;
      await this.#isolate.start(this.#project, this.#settings);
    }
    const response = await this.#isolate.request(request);
    const failure = response.killedBy ?? response.error;
    totals.requests += 1;
    totals.requestMs = Math.max(totals.requestMs, response.cpuMs);
    if (failure) {
      const kind = response.killedBy ? 'killed' : 'failed';
      totals[kind] += 1;
      console.log(`    request ${totals.requests} (${request.call}) ${kind}: ${failure}`);
    }
    for (const { code, message } of response.problems ?? []) {
      if (!problems.has(code)) console.log(`    status(): ${code}: ${message}`);
      problems.set(code, (problems.get(code) ?? 0) + 1);
    }
    return { ...response, isOk: !failure };
  }

  /** Lets the isolate work in the background until it reaches a limit or `isIdle()`, and returns why it has ended. */
  async drain(isIdle) {
    const isolate = this.#isolate;
    do await Promise.race([sleep(IDLE_POLL_MS), isolate.closed]);
    while (!isolate.ending && !(await isIdle()));
    await this.drop();
    return isolate.ending;
  }

  async drop() {
    const isolate = this.#isolate;
    if (isolate === undefined) return;
    this.#isolate = undefined;
    isolate.stop('idle');
    await isolate.closed;
    for (const peak of ['memory', 'rss']) this.totals[peak] = Math.max(this.totals[peak], isolate[peak]);
  }
}
