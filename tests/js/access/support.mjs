// What the tests of access control share.
import { request } from 'node:http';
import { Sha256 } from '@smithy/core/checksum';
import { SignatureV4 } from '@smithy/signature-v4';

export const ACCOUNT = '123456789012';
export const KEY = { accessKeyId: 'KEY', secretAccessKey: 'sécret' };
export const BASIC = { authorization: `Basic ${Buffer.from('KEY:sécret').toString('base64')}` };

export const fruit = {
  TableName: 'fruit',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};

/** The input of PutResourcePolicy for a policy that denies everybody an action. */
export function denying(ResourceArn, Action, Condition) {
  const Statement = { Effect: 'Deny', Principal: '*', Action, Resource: [ResourceArn, `${ResourceArn}/index/*`], Condition };
  return { ResourceArn, Policy: JSON.stringify({ Version: '2012-10-17', Statement }), ConfirmRemoveSelfResourceAccess: true };
}

/** Sends a request with exactly these headers, `Host` included. Of an event stream, only the beginning is read. */
export function send(endpoint, { method = 'GET', path = '/', headers = {}, body }) {
  return new Promise((resolve, reject) => {
    const sent = request(endpoint + path, { method, headers, agent: false }, async (response) => {
      let text = '';
      if (response.headers['content-type'] === 'text/event-stream') response.destroy();
      else for await (const chunk of response) text += chunk;
      resolve({ status: response.statusCode, headers: response.headers, text });
    });
    sent.on('error', reject).end(body);
  });
}

/** A request of one of AWS's JSON protocols. */
export function operation(target, input, path = '/') {
  const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': target };
  return { method: 'POST', path, headers, body: JSON.stringify(input) };
}

export const withHeaders = (sent, headers) => ({ ...sent, headers: { ...sent.headers, ...headers } });

export async function signed(endpoint, sent, service = 'dynamodb', credentials = KEY) {
  const { host, hostname, protocol } = new URL(endpoint);
  const signer = new SignatureV4({ credentials, region: 'local-1', service, sha256: Sha256 });
  return withHeaders(sent, (await signer.sign({ ...withHeaders(sent, { host }), hostname, protocol })).headers);
}
