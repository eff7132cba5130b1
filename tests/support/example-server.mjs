// The server of an example: `wrangler dev` or Deno.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

/** Starts a server in a process group of its own, and waits for the line with its address. */
export async function serve(command, args, cwd, env) {
  const child = spawn('sh', ['-c', 'exec "$@" 2>&1', 'sh', command, ...args], { cwd, env, detached: true });
  const closed = once(child, 'close');
  const printed = [];
  for await (const line of createInterface({ input: child.stdout })) {
    printed.push(line);
    const [, origin] = /(?:Ready|Listening) on (http:\/\/[\w.]+:\d+)/.exec(line) ?? [];
    if (origin === undefined) continue;
    child.stdout.resume();
    const stop = async () => {
      process.kill(-child.pid, 'SIGKILL');
      await closed;
    };
    return { origin, stop };
  }
  throw new Error(`${command} did not start:\n${printed.join('\n')}`);
}
