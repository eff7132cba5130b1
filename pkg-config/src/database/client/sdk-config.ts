// The configuration of AWS SDK clients for an in-process database.

import type { Credentials } from '../options/options.js';
import type { SdkRequestHandler } from './http.js';

/** Configuration that connects an AWS SDK client to an in-process database. */
export interface SdkClientConfig {
  /** The database's region. */
  region: string;
  /** The first key of the option `credentials`, or a placeholder. */
  credentials: { accessKeyId: string; secretAccessKey: string };
  /** Sends the requests to the database, without a network. */
  requestHandler: SdkRequestHandler;
  /** Replaces the SDK's user agent provider, which takes 5 % of a request's time for a header that is unused here. */
  defaultUserAgentProvider?(): Promise<[name: string, version?: string][]>;
  /** Skips signing. Absent if the database checks signatures. */
  signer?: { sign<Request>(request: Request): Promise<Request> };
}

/** Uses the database's first access key, if it has any. */
export function sdkClientConfig(
  { region, credentials }: { region: string; credentials: Credentials | undefined },
  requestHandler: SdkRequestHandler,
): SdkClientConfig {
  const defaultUserAgentProvider = async (): Promise<[string][]> => [['snowglobe']];
  const base = { region, requestHandler, defaultUserAgentProvider };
  const [first] = Object.entries(credentials ?? {});
  if (first !== undefined) {
    const [accessKeyId, secret] = first;
    const { secretAccessKey, sessionToken } = typeof secret === 'string' ? { secretAccessKey: secret } : secret;
    const token = sessionToken === undefined ? {} : { sessionToken };
    return { ...base, credentials: { accessKeyId, secretAccessKey, ...token } };
  }
  return {
    ...base,
    credentials: { accessKeyId: 'local', secretAccessKey: 'local' },
    signer: { sign: async (request) => request },
  };
}
