// Finds the keys for an endpoint: in the environment, or as the AWS SDK of the project finds them. Nothing here prints them.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Keys } from './signature.js';
import { UsageError } from './usage.js';

export interface Identity {
  readonly region: string;
  /** The keys of now: those of a role are replaced while they are in use. */
  readonly keys: () => Promise<Keys>;
}

/** Whether a host is AWS's own. */
export function isAws(host: string): boolean {
  return /(?:^|\.)(?:amazonaws\.com(?:\.cn)?|api\.aws|api\.amazonwebservices\.com\.cn)$/i.test(host);
}

/**
 * Who asks. Databases on this machine take any key, so nobody is asked for one unless the environment names a profile.
 *
 * @throws UsageError if AWS is asked without keys
 */
export async function identityFor(needsKeys: boolean, region: string | undefined): Promise<Identity> {
  const { env } = process;
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey, AWS_SESSION_TOKEN: token } = env;
  const named = region ?? env['AWS_REGION'] ?? env['AWS_DEFAULT_REGION'];
  if (accessKeyId && secretAccessKey) {
    const keys = { accessKeyId, secretAccessKey, sessionToken: token || undefined };
    return { region: named ?? (needsKeys ? askRegion() : 'local-1'), keys: async () => keys };
  }
  if (!needsKeys && !env['AWS_PROFILE']) {
    return { region: named ?? 'local-1', keys: async () => ({ accessKeyId: 'local', secretAccessKey: 'local' }) };
  }
  const client = await sdkClient(named);
  return { region: named ?? (await client.region().catch(askRegion)), keys: () => client.credentials() };
}

function askRegion(): never {
  throw new UsageError('A region is required: use --region, or set AWS_REGION');
}

interface SdkConfig {
  region(): Promise<string>;
  credentials(): Promise<Keys>;
}

/** The configuration that the AWS SDK of the project comes to: profiles, single sign-on, roles. */
async function sdkClient(region: string | undefined): Promise<SdkConfig> {
  let path: string;
  try {
    path = createRequire(join(process.cwd(), 'package.json')).resolve('@aws-sdk/client-dynamodb');
  } catch {
    throw new UsageError(
      'No credentials found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or install @aws-sdk/client-dynamodb, which reads profiles',
    );
  }
  const sdk = await import(pathToFileURL(path).href);
  const { DynamoDBClient } = sdk.DynamoDBClient === undefined ? sdk.default : sdk;
  return new DynamoDBClient(region === undefined ? {} : { region }).config as SdkConfig;
}
