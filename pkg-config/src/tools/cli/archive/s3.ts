// Opens `s3://BUCKET/PREFIX`, with the endpoint, region and credentials of AWS's environment variables.
import { S3Storage, type StorageAdapter } from 'snowglobe';
import { objectName } from '../../../hosts/object-stores/object-store.js';
import { endpointFromEnvironment } from '../client.js';
import { awsDomain, hasRole, type Identity, isAws, resolveIdentity } from '../credentials.js';
import { signS3 } from '../signature.js';
import { UsageError } from '../usage.js';

/** Sends no request. @throws UsageError */
export async function openS3(location: string): Promise<StorageAdapter> {
  const [, bucket, prefix = ''] = /^s3:\/\/(\w[\w.-]*)(?:\/(.*?)\/?)?$/i.exec(location) ?? [];
  // The URL is not shown, because it may contain credentials. `S3Storage` would escape other characters, and so miss a policy's prefix.
  if (bucket === undefined || (prefix !== '' && objectName(`${prefix}/`) !== `${prefix}/`)) {
    throw new UsageError(
      '--archive must be s3://BUCKET or s3://BUCKET/PREFIX, of letters, digits and - _ . / only. ' +
        'Set AWS_ENDPOINT_URL_S3, AWS_REGION, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the rest',
    );
  }
  const endpoint = endpointFromEnvironment('S3');
  const { region, credentials } = await identityFor(endpoint);
  const storage = new S3Storage({
    url: bucketUrl(bucket, region, endpoint),
    async fetch(target, init) {
      const url = new URL(target);
      const headers = await signS3(await credentials(), region, url, init);
      return fetch(url, { ...init, headers, redirect: 'manual' }).catch((error: Error) => {
        // Node's own message is only "fetch failed".
        const { message, code } = (error.cause ?? error) as NodeJS.ErrnoException;
        throw new Error(`no response from ${url.origin}: ${message || code}`, { cause: error });
      });
    },
  });
  return prefix === '' ? storage : withPrefix(storage, `${prefix}/`);
}

async function identityFor(endpoint: string | undefined): Promise<Identity> {
  const isOnAws = endpoint === undefined || isAws(new URL(endpoint).hostname);
  const identity = await resolveIdentity(isOnAws, undefined, { region: 'us-east-1', advice: 'set AWS_REGION' });
  // Unlike a local DynamoDB endpoint, a proxy or a compatible store checks credentials.
  return !isOnAws && hasRole() ? resolveIdentity(true, identity.region) : identity;
}

export function bucketUrl(bucket: string, region: string, endpoint?: string): string {
  if (endpoint !== undefined) return `${endpoint.replace(/\/$/, '')}/${bucket}`;
  const host = `s3.${region}.${awsDomain(region)}`;
  // AWS's certificate does not cover bucket names with dots.
  return /^[a-z\d-]+$/.test(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`;
}

const withPrefix = (storage: S3Storage, prefix: string): StorageAdapter => ({
  supportsGetRange: true,
  get: (key) => storage.get(prefix + key),
  getRange: (key, offset, length) => storage.getRange(prefix + key, offset, length),
  put: (key, value) => storage.put(prefix + key, value),
  create: (key, value) => storage.create(prefix + key, value),
  delete: (key) => storage.delete(prefix + key),
  list: async (start) => (await storage.list(prefix + start)).map((key) => key.slice(prefix.length)),
  batch: (operations) => storage.batch(operations.map((operation) => ({ ...operation, key: prefix + operation.key }))),
});
