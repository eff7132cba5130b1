// Signs requests with AWS Signature Version 4.
import { Sha256 } from '@smithy/core/checksum';
import { SignatureV4 } from '@smithy/signature-v4';

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/** Returns the headers of a signed POST request. */
export async function signPost(
  credentials: Credentials,
  region: string,
  url: URL,
  headers: Readonly<Record<string, string>>,
  body: string,
): Promise<Record<string, string>> {
  const signer = new SignatureV4({ credentials, region, service: 'dynamodb', sha256: Sha256, applyChecksum: false });
  const { protocol, hostname, host, pathname: path, searchParams } = url;
  const query = Object.fromEntries([...searchParams.keys()].map((name) => [name, searchParams.getAll(name)]));
  return (await signer.sign({ method: 'POST', protocol, hostname, path, query, headers: { ...headers, host }, body })).headers;
}

/** Returns the headers of a signed request of `S3Storage`. */
export async function signS3(
  credentials: Credentials,
  region: string,
  url: URL,
  { method = 'GET', headers, body }: RequestInit,
): Promise<Record<string, string>> {
  const signer = new SignatureV4({ credentials, region, service: 's3', sha256: Sha256, uriEscapePath: false });
  const { protocol, hostname, host, pathname: path, searchParams } = url;
  // WebCrypto hashes a large upload off the thread that serves requests.
  const hash = Buffer.from(
    await crypto.subtle.digest('SHA-256', (body ?? new Uint8Array(0)) as Uint8Array<ArrayBuffer>),
  ).toString('hex');
  const all = { ...(headers as Record<string, string>), host, 'x-amz-content-sha256': hash };
  return (await signer.sign({ method, protocol, hostname, path, query: Object.fromEntries(searchParams), headers: all }))
    .headers;
}
