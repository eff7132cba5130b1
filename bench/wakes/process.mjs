// A workerd process with one Worker. Miniflare would add its own Workers, whose start costs more than a small application's.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { serializeConfig } from '../../tests/runtimes/miniflare.mjs';
import { cpuMicroseconds } from '../edge-workerd.mjs';

const WORKERD = createRequire(new URL('../../tests/runtimes/', import.meta.url))('workerd').default;

function configOf(modules, className, folder) {
  const worker = {
    modules: modules.map(({ type, path, contents }) => ({ name: path, [type === 'ESModule' ? 'esModule' : 'wasm']: contents })),
    compatibilityDate: '2026-12-08',
    ...(className && {
      bindings: [{ name: 'Orders', durableObjectNamespace: { className } }],
      durableObjectNamespaces: [{ className, uniqueKey: 'orders', enableSql: true }],
      durableObjectStorage: { localDisk: 'disk' },
    }),
  };
  return serializeConfig({
    services: [
      { name: 'worker', worker },
      { name: 'disk', disk: { path: folder, writable: true } },
      // The default one loads the system's certificates, which would be a quarter of the SQL object's cold start.
      { name: 'internet', network: { allow: [] } },
    ],
    sockets: [{ name: 'http', address: '127.0.0.1:0', http: {}, service: { name: 'worker' } }],
  });
}

/** Binds the class, if there is one, as `Orders`, and stores its objects in `folder`. Dispose of the result with `stop()`. */
export async function startProcess(modules, className, folder) {
  const config = join(folder, 'config.bin');
  writeFileSync(config, configOf(modules, className, folder));
  const output = process.env.WORKERD_LOG ? 'inherit' : 'ignore';
  const child = spawn(WORKERD, ['serve', '--binary', '--control-fd=3', config], { stdio: ['ignore', output, output, 'pipe'] });
  const exited = once(child, 'exit');
  const [event] = await Promise.race([once(child.stdio[3], 'data'), exited]);
  if (!Buffer.isBuffer(event)) throw new Error('workerd has not started. WORKERD_LOG=1 shows its output');
  const url = `http://127.0.0.1:${JSON.parse(event).port}/`;
  return {
    cpuSinceStart: () => cpuMicroseconds(child.pid),
    async send(...command) {
      const response = await fetch(url, { method: 'POST', body: JSON.stringify(command) });
      if (!response.ok) throw new Error(`${JSON.stringify(command)} has failed. WORKERD_LOG=1 shows the output of workerd`);
      return response.json();
    },
    async stop() {
      child.kill('SIGKILL');
      await exited;
    },
  };
}
