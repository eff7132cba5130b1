// Runs files of API tests inside workerd, and sends the recorded cases.

import files from 'test-files';
import { runTests } from './node-test.mjs';
import { counts, Snowglobe } from './object-snowglobe.mjs';
import { rpcs } from './shards.mjs';

export { Tested } from './object-snowglobe.mjs';

/** The region and the time for which the cases were recorded. */
const RECORDED = { region: 'us-east-1', account: '123456789012', clock: { virtual: 1_893_456_000_000 } };
const STREAMS = ['ListStreams', 'DescribeStream', 'GetShardIterator', 'GetRecords'];

const routes = {
  '/counts': () => ({ ...counts, rpcs }),
  '/tests': ({ file, excluded }) => runTests(files[file], (title) => title.endsWith(', over HTTP') || excluded.includes(title)),
  async '/cases'(cases) {
    const connection = await Snowglobe.open({ storage: 'memory', ...RECORDED });
    const responses = [];
    for (const { operation, body } of cases) {
      const target = `DynamoDB${STREAMS.includes(operation) ? 'Streams' : ''}_20120810.${operation}`;
      const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': target };
      const response = await connection.fetch('http://database/', { method: 'POST', headers, body });
      responses.push({ status: response.status, text: await response.text() });
    }
    return responses;
  },
};

export default {
  fetch: async (request) => Response.json(await routes[new URL(request.url).pathname](await request.json())),
};
