// Resolves credentials from the environment, or through the project's AWS SDK. They are never printed.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { AccessKey } from './access-keys.js';
import type { Credentials } from './signature.js';
import { UsageError } from './usage.js';

export interface Identity {
  readonly region: string;
  /** Called for each request, because the credentials of a role rotate. */
  readonly credentials: () => Promise<Credentials>;
}

/** Whether a host name belongs to AWS. */
export function isAws(host: string): boolean {
  return /(?:^|\.)(?:amazonaws\.com(?:\.cn)?|api\.aws|api\.amazonwebservices\.com\.cn)$/i.test(host);
}

export const awsDomain = (region: string): string => (region.startsWith('cn-') ? 'amazonaws.com.cn' : 'amazonaws.com');

/**
 * Local endpoints accept any credentials, so the SDK is consulted for them only if the environment names a profile. If no region is
 * configured, `fallback` gives that of a local endpoint, and the advice for AWS. `key` replaces the environment's.
 *
 * @throws UsageError if credentials are required and missing
 */
export async function resolveIdentity(
  isRequired: boolean,
  region: string | undefined,
  fallback = { region: 'local-1', advice: 'use --region, or set AWS_REGION' },
  key?: AccessKey,
): Promise<Identity> {
  const missingRegion = (): never => {
    throw new UsageError(`A region is required: ${fallback.advice}`);
  };
  const { env } = process;
  const [accessKeyId, secretAccessKey, token]: (string | undefined)[] = key ?? [
    env['AWS_ACCESS_KEY_ID'],
    env['AWS_SECRET_ACCESS_KEY'],
    env['AWS_SESSION_TOKEN'],
  ];
  const named = region ?? env['AWS_REGION'] ?? env['AWS_DEFAULT_REGION'];
  if (accessKeyId && secretAccessKey) {
    const credentials = { accessKeyId, secretAccessKey, sessionToken: token || undefined };
    return { region: named ?? (isRequired ? missingRegion() : fallback.region), credentials: async () => credentials };
  }
  if (!isRequired && !env['AWS_PROFILE']) {
    return { region: named ?? fallback.region, credentials: async () => ({ accessKeyId: 'local', secretAccessKey: 'local' }) };
  }
  const config = await sdkConfig(named);
  return { region: named ?? (await config.region().catch(missingRegion)), credentials: () => config.credentials() };
}

/** Set by ECS and EKS for a container that has a role. */
const ROLE_VARIABLES = [
  'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI',
  'AWS_CONTAINER_CREDENTIALS_FULL_URI',
  'AWS_WEB_IDENTITY_TOKEN_FILE',
];

/** Whether the environment names a role, and an SDK can fetch its credentials. */
export const hasRole = (): boolean => ROLE_VARIABLES.some((name) => process.env[name]) && sdkPath() !== undefined;

function sdkPath(): string | undefined {
  try {
    return createRequire(join(process.cwd(), 'package.json')).resolve('@aws-sdk/client-dynamodb');
  } catch {
    return undefined;
  }
}

interface SdkConfig {
  region(): Promise<string>;
  credentials(): Promise<Credentials>;
}

/** The resolved configuration of the project's AWS SDK, which supports profiles, single sign-on and roles. */
async function sdkConfig(region: string | undefined): Promise<SdkConfig> {
  const path = sdkPath();
  if (path === undefined) {
    throw new UsageError(
      'No credentials found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or install @aws-sdk/client-dynamodb, which reads profiles',
    );
  }
  const sdk = await import(pathToFileURL(path).href);
  const { DynamoDBClient } = sdk.DynamoDBClient === undefined ? sdk.default : sdk;
  return new DynamoDBClient(region === undefined ? {} : { region }).config as SdkConfig;
}
