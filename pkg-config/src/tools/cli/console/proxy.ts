// The routes of `snowglobe console`. The proxy holds credentials, so only the page that was opened with its token may use it.
import { randomBytes, timingSafeEqual } from 'node:crypto';
import { bodyBytesMax } from '../../../base/bytes.js';
import { accessOf } from '../../../database/client/operations.js';
import { statusPath } from '../../../database/client/status-route.js';
import { type BodyReply, json, type ServerRequest } from '../../server/messages.js';
import type { ConsoleFiles } from '../listener/console-files.js';
import { readOnlyBody } from './read-only.js';
import { failure, type Upstream } from './upstream.js';

const HOST = /^(?:127\.0\.0\.1|localhost)(?::\d+)?$/;
const TARGET = /^DynamoDB(?:Streams)?_20120810\.([A-Za-z]+)$/;

const RESPONSE_HEADERS = {
  'cache-control': 'no-store',
  'content-security-policy': "script-src 'self'; connect-src 'self'; base-uri 'none'; frame-ancestors 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
};

const notFound = (): BodyReply => failure(404, 'UnknownOperationException', 'Not found');

export interface ProxyTarget extends Pick<Upstream, 'call' | 'status'> {
  describe(): { endpoint: string; region?: string; isDirectory?: boolean };
  /** Why the target accepts no writes at present, with the remedy. */
  writeObstacle?(): Promise<string | undefined>;
}

export class ConsoleProxy {
  /** The page sends it in a header. A cookie would also go to every other port of this machine. */
  readonly token = randomBytes(24).toString('hex');

  constructor(
    private readonly upstream: ProxyTarget,
    private readonly files: ConsoleFiles,
    private readonly readOnly: boolean,
  ) {}

  async answer(request: ServerRequest): Promise<BodyReply> {
    const reply = await this.#route(request);
    return { ...reply, headers: { ...reply.headers, ...RESPONSE_HEADERS } };
  }

  /** Why --write has no effect at present. If the target fails, its requests report that. */
  async writeObstacle(): Promise<string | undefined> {
    return this.readOnly ? undefined : this.upstream.writeObstacle?.().catch(() => undefined);
  }

  async #route(request: ServerRequest): Promise<BodyReply> {
    const { method, path, headers } = request;
    const { host = '', origin = `http://${host}` } = headers;
    // A site that rebinds its name to this machine is same-origin, but sends its own Host. Port forwarding may change the port.
    if (!HOST.test(host) || origin !== `http://${host}`)
      return failure(403, 'ForbiddenException', 'Only the console at 127.0.0.1 or localhost may use this server');
    if (method === 'GET' && !path.startsWith('/_snowglobe/')) return this.#file(request);
    if (!this.#isToken(headers['x-snowglobe-token']))
      return failure(403, 'InvalidTokenException', "Open the URL that 'snowglobe console' printed, including its token");
    switch (`${method} ${path}`) {
      case 'POST /':
        return this.#forward(request);
      case 'GET /_snowglobe/proxy': {
        const writeObstacle = await this.writeObstacle();
        return json(200, {
          ...this.upstream.describe(),
          readOnly: this.readOnly || writeObstacle !== undefined,
          writeObstacle,
        });
      }
      case `GET ${statusPath}`:
        return (await this.upstream.status()) ?? notFound();
      default:
        return notFound();
    }
  }

  #isToken(given = ''): boolean {
    const [actual, expected] = [Buffer.from(given), Buffer.from(this.token)];
    return actual.length === expected.length && timingSafeEqual(actual, expected);
  }

  async #file(request: ServerRequest): Promise<BodyReply> {
    const file = (await this.files({ ...request, headers: { accept: 'text/html' } })) ?? notFound();
    if (!file.headers['content-type']?.startsWith('text/html')) return file;
    return { ...file, body: String(file.body).replace('</head>', '<meta name="snowglobe-proxy" /></head>') };
  }

  async #forward({ headers, body }: ServerRequest): Promise<BodyReply> {
    const [target, operation = ''] = TARGET.exec(headers['x-amz-target'] ?? '') ?? [];
    if (target === undefined) return failure(400, 'UnknownOperationException', 'Only DynamoDB operations are forwarded');
    if (body.length > bodyBytesMax) return failure(413, 'RequestEntityTooLarge', 'The request is too large');
    const text = new TextDecoder().decode(body);
    const obstacle = accessOf(operation) === 'read' ? undefined : await this.writeObstacle();
    const allowed = this.readOnly || obstacle !== undefined ? readOnlyBody(operation, text) : text;
    if (allowed !== undefined) return this.upstream.call(target, allowed);
    return failure(
      400,
      'AccessDeniedException',
      `The console is read-only. ${obstacle ?? `To allow this ${operation}, restart it with --write`}`,
    );
  }
}
