// A `snowglobe console` process of a test's own.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cli } from './package.mjs';

/** Returns the printed URL, with its origin and token. The process gets only `env`, and ends with the test. */
export async function startProxy(t, endpoint, args = [], env = {}) {
  const child = spawn(process.execPath, [cli, 'console', '--endpoint', endpoint, ...args], {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.after(() => child.kill());
  const [output] = await Promise.race([once(child.stdout, 'data'), once(child, 'exit')]);
  const [url, origin, token] = /(http:\S+)\/#token=(\w+)/.exec(output);
  return { url, origin, token };
}
