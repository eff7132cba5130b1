// Which web pages may use the server. A browser sends any page's request to it, but names the page in `Origin`, and in `Host` the name
// under which the page has reached this machine. A site that rebinds its own name to this machine is same-origin, so `Host` matters too.
import { hostOfOrigin, isLoopbackHost } from '../../database/client/foreign-origin.js';
import { statusPath } from '../../database/client/status-route.js';
import type { ServerRequest } from './messages.js';

const LOOPBACK_ADDRESS = /^(?:::ffff:)?127\.|^::1$/;
const IP_HOST = /^(?:\d+(?:\.\d+){3}|\[[\da-f:.]+\])(?::\d+)?$/i;
/** Names that no website can own: those of one label, as in Docker Compose, and those that public DNS does not delegate. */
const INTERNAL_HOST = /^(?:[\w-]+|[\w.-]+\.(?:internal|local|svc))(?::\d+)?$/i;

/** The prefix of the routes that are not AWS's. */
export const ownPrefix = '/_snowglobe/';
export const prometheusPath = '/metrics';

export function isLoopback(address: string): boolean {
  return LOOPBACK_ADDRESS.test(address);
}

export interface OriginOptions {
  /** The origins whose pages may send requests; `*` allows all. By default, those on loopback may. */
  cors?: readonly string[] | undefined;
  /** If false, all origins may unless `cors` lists some, any host name is served, and some routes need no key. Default: true. */
  private?: boolean | undefined;
}

/** The checks that apply to every route. */
export class OriginGuard {
  readonly #options: OriginOptions;
  readonly #isBoundToLoopback: boolean;
  readonly #hasKeys: boolean;

  constructor(options: OriginOptions, isBoundToLoopback: boolean, hasKeys: boolean) {
    this.#options = options;
    this.#isBoundToLoopback = isBoundToLoopback;
    this.#hasKeys = hasKeys;
  }

  /** Why a request is rejected; undefined if it is not. */
  rejection(request: ServerRequest): string | undefined {
    // A site that has rebound its name has no key.
    const checksHost = this.#options.private !== false && !this.#hasKeys;
    return (checksHost ? this.#hostRejection(request) : undefined) ?? this.#originRejection(request);
  }

  /** A same-origin GET has no `Origin`, so only its `Host` shows a site that has rebound its name. */
  #hostRejection({ method, path, headers: { host = '' } }: ServerRequest): string | undefined {
    if (!(path.startsWith(ownPrefix) || path === prometheusPath) || isLoopbackHost(host)) return undefined;
    const [route] = path.split('?');
    if (this.#isBoundToLoopback) return `Without an access key, ${route} is served at 127.0.0.1 or localhost, not at '${host}'`;
    // A container's port may be published on loopback. Monitors use any name, and their routes show no items.
    if (method !== 'GET' || route === prometheusPath || route === statusPath) return undefined;
    const isListed = this.#options.cors?.some((origin) => origin === '*' || hostOfOrigin(origin) === host);
    if (isListed || IP_HOST.test(host) || INTERNAL_HOST.test(host)) return undefined;
    return `Without an access key, ${route} is not served at '${host}'. To allow it, start the server with --cors http://${host}`;
  }

  #originRejection({ headers: { host = '', origin } }: ServerRequest): string | undefined {
    if (origin === undefined || !this.#isRestricted) return undefined;
    const site = hostOfOrigin(origin);
    // The server's own pages, unless another site could rebind its name to this machine and use it without a key.
    if (site === host && (this.#hasKeys || isLoopbackHost(host) || IP_HOST.test(host))) return undefined;
    if (this.#options.cors?.includes(origin) ?? isLoopbackHost(site)) return undefined;
    // Any site can send `null`, so `--cors` takes only origins with a host.
    const remedy = /:\/\/./.test(origin)
      ? `To allow it, start the server with --cors ${origin}`
      : "Serve the page over HTTP, or set an access key and allow every origin with --cors '*'";
    return `The origin ${origin} is not allowed. ${remedy}`;
  }

  /** The headers that keep other origins from framing the console, where they could make the user click. */
  get framingHeaders(): Record<string, string> {
    if (!this.#isRestricted) return {};
    const allowed = this.#options.cors ?? ['http://localhost:*', 'http://127.0.0.1:*'];
    return { 'content-security-policy': `frame-ancestors 'self' ${allowed.join(' ')}` };
  }

  /** Replaces the engine's wildcard in a response's headers with the origin that was allowed. */
  restrict({ headers: { origin } }: ServerRequest, headers: Record<string, string>): void {
    if (origin === undefined || !this.#isRestricted || headers['access-control-allow-origin'] === undefined) return;
    headers['access-control-allow-origin'] = origin;
    headers['vary'] = 'Origin';
  }

  get #isRestricted(): boolean {
    const { cors } = this.#options;
    return cors === undefined ? this.#options.private !== false : !cors.includes('*');
  }
}

/** Why a request may not use a route for programs on this machine and the server's own pages; undefined if it may. */
export function localRejection({ sourceIp = '', headers: { host = '', origin } }: ServerRequest): string | undefined {
  if (!isLoopback(sourceIp)) return 'Only programs on the same machine may control the cluster';
  if (!isLoopbackHost(host)) return `The cluster can only be controlled at 127.0.0.1 or localhost, not at '${host}'`;
  if (origin !== undefined && origin !== `http://${host}`) return 'Cross-origin requests may not control the cluster';
  return undefined;
}

/** The same for a route that other machines may use too. */
export function sameOriginRejection({ sourceIp = '', headers: { host = '', origin } }: ServerRequest): string | undefined {
  if (isLoopback(sourceIp) && !isLoopbackHost(host)) {
    return `The cluster can only be watched at 127.0.0.1 or localhost, not at '${host}'`;
  }
  const isOwn = origin === undefined || origin === `http://${host}` || origin === `https://${host}`;
  return isOwn ? undefined : 'Cross-origin requests may not watch the cluster';
}
