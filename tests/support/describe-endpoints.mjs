// DescribeEndpoints through the Fetch API.

import assert from 'node:assert/strict';

export const DESCRIBE_ENDPOINTS = {
  'content-type': 'application/x-amz-json-1.0',
  'x-amz-target': 'DynamoDB_20120810.DescribeEndpoints',
};

/** The address that `handler.fetch()` returns for a request to this URL. */
export async function addressAt(handler, url, headers) {
  const response = await handler.fetch(url, { method: 'POST', headers: { ...DESCRIBE_ENDPOINTS, ...headers }, body: '{}' });
  const { Endpoints, message } = await response.json();
  assert.equal(Endpoints?.length, 1, message);
  return Endpoints[0].Address;
}
