// The child processes of `snowglobe shake`. Each has its own process group, so that none of its descendants outlives its run.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { UsageError } from '../usage.js';
import { batchCommand } from './windows-command.js';

export interface Outcome {
  /** Such as `exited with code 1`; undefined if the process succeeded. */
  readonly failure: string | undefined;
  /** The end of its standard output and standard error. */
  readonly output: string;
}

const OUTPUT_LENGTH_MAX = 64 * 1024;
/** The time that a process gets to exit after a signal, and its pipes to close after that. */
const GRACE_MS = 2_000;
const isWindows = process.platform === 'win32';

/** Runs processes, one at a time. */
export class TestProcesses {
  /** The signal that has interrupted the command. */
  signal: NodeJS.Signals | undefined;
  #child: ChildProcess | undefined;
  #watchdog: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly timeoutSeconds: number) {}

  /** Restarts the timeout. */
  noteRequest(): void {
    this.#watchdog?.refresh();
  }

  /** Forwards a signal to the running process, and kills it if it does not exit. */
  interrupt(signal: NodeJS.Signals): void {
    this.signal ??= signal;
    this.#kill(signal);
    setTimeout(() => this.#kill('SIGKILL'), GRACE_MS).unref();
  }

  /** Runs a program with its arguments, or a line in the shell. @throws UsageError if it cannot be started */
  async run(command: readonly string[] | string, env: NodeJS.ProcessEnv): Promise<Outcome> {
    const shell = typeof command === 'string';
    const batch = isWindows && !shell ? batchCommand(command, env) : undefined;
    const [program = '', ...args] = shell ? [command] : (batch ?? command);
    const child = spawn(program, args, {
      env,
      shell,
      windowsVerbatimArguments: batch !== undefined,
      detached: !isWindows,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const closed = new Promise((resolve) => child.once('close', resolve));
    let output = '';
    let hasTimedOut = false;
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        output = (output + text).slice(-OUTPUT_LENGTH_MAX);
      });
    }
    this.#child = child;
    this.#watchdog = setTimeout(() => {
      hasTimedOut = true;
      this.#kill('SIGKILL');
    }, this.timeoutSeconds * 1_000);
    const [code, signal] = await once(child, 'exit')
      .catch(({ code, message }: NodeJS.ErrnoException) => {
        throw new UsageError(`Cannot run '${program}': ${START_ERRORS[code ?? ''] ?? message}`);
      })
      .finally(() => {
        clearTimeout(this.#watchdog);
        this.#kill('SIGKILL');
        this.#watchdog = this.#child = undefined;
      });
    // A daemon that has left the group may keep the pipes open.
    await Promise.race([closed, sleep(GRACE_MS, undefined, { ref: false })]);
    child.stdout.destroy();
    child.stderr.destroy();
    if (hasTimedOut) return { failure: `was killed after ${this.timeoutSeconds} s without a request (--timeout)`, output };
    if (code === 0) return { failure: undefined, output };
    return { failure: signal === null ? `exited with code ${code}` : `was killed by ${signal}`, output };
  }

  #kill(signal: NodeJS.Signals): void {
    const pid = this.#child?.pid;
    if (pid === undefined) return;
    try {
      if (!isWindows) process.kill(-pid, signal);
      // Windows has no process groups. Once the process has exited, its id may be another one's.
      else if (this.#child?.exitCode === null) spawnSync('taskkill', ['/pid', `${pid}`, '/t', '/f']);
    } catch {
      // All its processes have exited.
    }
  }
}

const START_ERRORS: Readonly<Record<string, string>> = { ENOENT: 'no such program', EACCES: 'permission denied' };
