// `snowglobe archive list` on many tenants, against an S3 endpoint on loopback that delays each response.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { HISTORIES, valuesOf } from '../tests/released/archive-histories.mjs';
import { runCommand } from '../tests/support/command.mjs';
import { duration, printTable, printTarget } from './report.mjs';

const TENANTS = 1_000;
const LATENCY_MS = 30;
const TARGET_MS = 30_000;

/** Every tenant is a copy of one: checksums do not cover the ID. */
function respond(values, { pathname, searchParams }) {
  const prefix = searchParams.get('prefix');
  const [tenant] = /tenant-\d+/.exec(prefix ?? pathname) ?? [];
  if (prefix === null) return values.get(pathname.slice('/bucket/'.length).replace(tenant, 'shop'));
  const keys = [...values.keys()].filter((key) => key.startsWith(prefix.replace(tenant, 'shop')));
  const tenants = tenant === undefined ? Array.from({ length: TENANTS }, (_, n) => `tenant-${n}`) : [tenant];
  const contents = tenants.flatMap((id) => keys.map((key) => `<Contents><Key>${key.replace('shop', id)}</Key></Contents>`));
  return `<ListBucketResult><IsTruncated>false</IsTruncated>${contents.join('')}</ListBucketResult>`;
}

export async function measureArchiveList() {
  const values = valuesOf(HISTORIES.tenant);
  let calls = 0;
  const server = createServer(async (request, response) => {
    calls += 1;
    await sleep(LATENCY_MS);
    const body = respond(values, new URL(request.url, 'http://localhost'));
    response.writeHead(body === undefined ? 404 : 200).end(body ?? '<Error><Code>NoSuchKey</Code></Error>');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const env = {
    AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${server.address().port}`,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'bench',
    AWS_SECRET_ACCESS_KEY: 'bench',
  };
  const start = performance.now();
  const { stdout, stderr } = await runCommand(['archive', 'list', '--json', '--archive', 's3://bucket'], env);
  const elapsedMs = performance.now() - start;
  server.close();
  const listed = stdout.split('\n').filter((line) => line.includes('"verdict":"ok"')).length;
  printTable('Listing an archive', [
    [`${LATENCY_MS} ms per call`, 'Time', 'Calls'],
    [`${listed.toLocaleString('en')} tenants`, duration(elapsedMs * 1000), calls.toLocaleString('en')],
  ]);
  printTarget(listed === TENANTS && elapsedMs <= TARGET_MS, stderr || `target ${duration(TARGET_MS * 1000)}`);
}
