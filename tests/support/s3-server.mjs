// A real S3 server on loopback: SeaweedFS, which checks signatures.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from './free-ports.mjs';

export const CREDENTIALS = { accessKeyId: 'tests', secretAccessKey: 'tests-secret', service: 's3', region: 'us-east-1' };

/**
 * Starts `weed` with one bucket. `signedFetch` sends requests with {@link CREDENTIALS}.
 * SeaweedFS 4.18 delays further writes until it has run for 15 seconds, so start it before the tests that do not need it.
 */
export async function startS3(weed, signedFetch) {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-s3-'));
  const credentials = [{ accessKey: CREDENTIALS.accessKeyId, secretKey: CREDENTIALS.secretAccessKey }];
  const identities = [{ name: 'tests', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
  await writeFile(join(folder, 's3.json'), JSON.stringify({ identities }));
  const names = ['s3', 'master', 'volume', 'filer'].flatMap((name) => [`${name}.port`, `${name}.port.grpc`]);
  const ports = await freePorts(names.length);
  const flags = [
    ...['-ip=127.0.0.1', '-dir=.', '-s3', '-s3.config=s3.json', '-s3.port.iceberg=0', '-master.telemetry=false'],
    ...['-master.volumeSizeLimitMB=256', '-volume.max=32', '-master.electionTimeout=500ms', '-master.heartbeatInterval=50ms'],
    ...names.map((name, at) => `-${name}=${ports[at]}`),
  ];
  const server = spawn(weed, ['-logtostderr', 'server', ...flags], { cwd: folder, stdio: 'ignore', env: { HOME: folder } });
  const closed = once(server, 'close');
  const kill = () => server.kill('SIGKILL');
  process.on('exit', kill);
  const url = `http://127.0.0.1:${ports[0]}/shop`;
  const put = (target) => signedFetch(target, { method: 'PUT', body: target === url ? undefined : 'x' }).catch(() => ({}));
  // The first object has to wait for a volume.
  for (const target of [url, `${url}/ready`]) {
    while (!(await put(target)).ok) {
      assert.equal(server.exitCode, null, 'SeaweedFS has exited');
      await sleep(100);
    }
  }
  return {
    url,
    async stop() {
      kill();
      await closed;
      await rm(folder, { recursive: true, force: true });
    },
  };
}
