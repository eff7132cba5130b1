// The proxy's requests to the endpoint. No header crosses the proxy in either direction, and nothing is retried: a write might apply twice.
import { type BodyReply, json } from '../../server/messages.js';
import { type EndpointClient, parseBody, reasonOf, responseError } from '../client.js';
import { isAws } from '../credentials.js';
import { signPost } from '../signature.js';

const TIMEOUT_MS = 60_000;
/** A shorter value, such as the key ID `admin`, is likely to be a word of the message. */
const REDACTED_LENGTH_MIN = 8;

export const failure = (status: number, name: string, message: string): BodyReply =>
  json(status, { __type: `com.amazonaws.dynamodb.v20120810#${name}`, message });

/** AWS serves DynamoDB Streams from another host. */
export function streamsUrl(endpoint: URL): URL {
  const url = new URL(endpoint);
  const prefix = /\.api\./.test(url.hostname) ? 'streams-' : 'streams.';
  if (isAws(url.hostname)) url.hostname = url.hostname.replace(/^(?=dynamodb[.-])/, prefix);
  return url;
}

export class Upstream {
  readonly #client: EndpointClient;

  constructor(client: EndpointClient) {
    this.#client = client;
  }

  /** The query string is left out, because it may hold a secret. */
  describe(): { endpoint: string; region: string } {
    const { url, region } = this.#client;
    return { endpoint: url.origin + url.pathname.replace(/\/$/, ''), region };
  }

  call(target: string, body: string): Promise<BodyReply> {
    const { url } = this.#client;
    const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': target };
    return this.#post(target.startsWith('DynamoDBStreams') ? streamsUrl(url) : url, headers, body);
  }

  /** Undefined if the endpoint has no such route. */
  async status(): Promise<BodyReply | undefined> {
    if (isAws(this.#client.url.hostname)) return undefined;
    const reply = await this.#post(this.#client.statusUrl, {}, '');
    const isOutage = reply.status > 501;
    return isOutage || Array.isArray(parseBody(reply.body as string)?.['shards']) ? reply : undefined;
  }

  async #post(url: URL, unsigned: Record<string, string>, body: string): Promise<BodyReply> {
    const { identity, region } = this.#client;
    // The error of a credential process may quote its output.
    const credentials = await identity.credentials().catch((error) => console.error(`snowglobe: ${reasonOf(error)}`));
    if (!credentials)
      return failure(400, 'UnrecognizedClientException', 'The credentials could not be loaded: see the terminal');
    const headers = await signPost(credentials, region, url, unsigned, body);
    const { accessKeyId, secretAccessKey, sessionToken = '' } = credentials;
    const secrets = [headers['authorization']!, sessionToken.trim(), secretAccessKey, accessKeyId];
    // AWS's signature errors quote the signed headers, including the session token.
    const redact = (text: string): string =>
      secrets.reduce((rest, secret) => (secret.length < REDACTED_LENGTH_MIN ? rest : rest.replaceAll(secret, '***')), text);
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    try {
      // A redirect would take the session token to another host.
      const response = await fetch(url, { method: 'POST', headers, body, signal, redirect: 'manual' });
      const { status } = response;
      const text = await response.text();
      const output = parseBody(text);
      if (status === 200 && output !== undefined) return json(status, output);
      const redacted = redact(output === undefined ? text : JSON.stringify(output));
      if (status >= 400 && output?.['__type'] !== undefined) return { ...json(status, {}), body: redacted };
      const { name, message } = responseError(redacted, status);
      return failure(status < 400 ? 400 : status, name, message);
    } catch (error) {
      const reason = signal.aborted ? `no response in ${TIMEOUT_MS / 1000} s` : redact(reasonOf(error));
      return failure(502, 'EndpointUnreachableException', `${url.origin} is unreachable: ${reason}`);
    }
  }
}
