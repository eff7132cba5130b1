/** What signs requests to an endpoint that verifies signatures. */
export interface Keys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly region: string;
}

/** Why a key ID or a region cannot be sent: both are part of a header, which has only Latin-1 characters. */
export function headerProblem(value: string): string | undefined {
  const found = /[^\x20-\x7e\xa0-\xff]/u.exec(value);
  if (found === null) return undefined;
  const code = found[0].codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0');
  return `Character ${found.index + 1} is not allowed, and may be invisible (U+${code}). Type the value instead of pasting it.`;
}

/** The headers of a POST to `path` at `origin`, with a signature over them and the body. The code that signs is loaded when it is first needed. */
export async function signed(
  keys: Keys,
  origin: string,
  headers: Readonly<Record<string, string>>,
  body: string,
  path = '/',
): Promise<Record<string, string>> {
  const [{ SignatureV4 }, { Sha256WebCrypto }] = await Promise.all([
    import('@smithy/signature-v4'),
    import('@smithy/core/checksum'),
  ]);
  const { host, hostname, protocol } = new URL(origin);
  const signer = new SignatureV4({ credentials: keys, region: keys.region, service: 'dynamodb', sha256: Sha256WebCrypto });
  const request = { method: 'POST', protocol, hostname, path, headers: { ...headers, host }, body };
  return (await signer.sign(request)).headers;
}
