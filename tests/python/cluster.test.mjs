// The example in Python of docs/reference/emulation.md, which causes faults over HTTP, as it stands there.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { startServer } from '../support/server.mjs';

test('faults of the cluster, from Python', async (t) => {
  const page = await readFile(new URL('../../docs/reference/emulation.md', import.meta.url), 'utf8');
  const [, example] = /^```python\n([\s\S]*?)^```$/m.exec(page);
  const server = await startServer('--memory', '--control');
  t.after(() => server.stop());
  const program = `
import json, urllib.request
key = [{'AttributeName': 'title', 'KeyType': 'HASH'}]
attributes = [{'AttributeName': 'title', 'AttributeType': 'S'}]
table = {'TableName': 'Movie', 'BillingMode': 'PAY_PER_REQUEST', 'KeySchema': key, 'AttributeDefinitions': attributes}
headers = {'X-Amz-Target': 'DynamoDB_20120810.CreateTable', 'Content-Type': 'application/x-amz-json-1.0',
    'Authorization': 'AWS4-HMAC-SHA256 Credential=a/20300101/local-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0'}
urllib.request.urlopen(urllib.request.Request('http://127.0.0.1:8000/', json.dumps(table).encode(), headers))
${example}
print(cluster('leaderOf', 'Movie'))
`;
  const port = new URL(server.endpoint).port;
  const script = program.replaceAll(':8000/', `:${port}/`);
  const { stdout } = await promisify(execFile)(process.env.PYTHON ?? 'python3', ['-c', script], { timeout: 120_000 });
  assert.match(stdout, /^\d\n$/);
});
