// `snowglobe serve` on the `node:http` of each runtime, which differ in how they buffer and pause a request's body.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { packedProject } from '../support/packed.mjs';

const binary = (name) => fileURLToPath(new URL(`node_modules/.bin/${name}`, import.meta.url));
const RUNTIMES = { Node: [process.execPath], Deno: [binary('deno'), 'run', '-A'], Bun: [binary('bun')] };
const HEADERS = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.ListTables' };

/** Only the whole body is valid JSON. */
const bodyOf = (kilobytes) => `{${' '.repeat(kilobytes * 1024)}}`;

let packed;
before(async () => {
  packed = await packedProject();
});
after(() => packed?.remove());

for (const [name, [program, ...flags]] of Object.entries(RUNTIMES)) {
  test(`in ${name}, bodies of all sizes arrive whole`, async (t) => {
    const args = [...flags, 'node_modules/snowglobe/dist/cli.js', 'serve', '--memory', '--port', '0'];
    // In a group of its own, because Deno's launcher forwards no signal.
    const child = spawn(program, args, { cwd: packed.project, detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
    const closed = once(child, 'close');
    t.after(() => child.exitCode ?? (process.kill(-child.pid, 'SIGKILL') && closed));
    const [endpoint] = /http:\S+/.exec((await Promise.race([once(child.stdout, 'data'), closed]))[0]);
    const list = async (body, more) => {
      const response = await fetch(endpoint, { method: 'POST', headers: { ...HEADERS, ...more }, body });
      assert.equal(await response.text(), '{"TableNames":[]}', `${body.length} bytes`);
    };
    for (const kilobytes of [1, 63, 65, 70, 100, 125, 130, 390, 600])
      for (let round = 0; round < 5; round += 1) await list(bodyOf(kilobytes));
    // More than the budget for large bodies, so that some are paused.
    const compressed = gzipSync(bodyOf(1_000));
    await Promise.all([
      ...Array.from({ length: 8 }, () => list(compressed, { 'content-encoding': 'gzip' })),
      list(bodyOf(2_000)),
    ]);
  });
}
