// Which web pages may use the server. A browser sends any page's request to it, but names the page in `Origin`, and in `Host` the name
// under which the page has reached this machine. A site that rebinds its own name to this machine is same-origin, so `Host` matters too.
import type { ServerRequest } from './messages.js';

const LOOPBACK_ADDRESS = /^(?:::ffff:)?127\.|^::1$/;
const LOOPBACK_HOST = /^(?:localhost|127(?:\.\d+){3}|\[::1\])(?::\d+)?$/i;
const IP_HOST = /^(?:\d+(?:\.\d+){3}|\[[\da-f:.]+\])(?::\d+)?$/i;

/** The prefix of the routes that are not AWS's. */
export const ownPrefix = '/_snowglobe/';

export function isLoopback(address: string): boolean {
  return LOOPBACK_ADDRESS.test(address);
}

export interface OriginOptions {
  /** The origins whose pages may send requests; `*` allows all. By default all may, and with `private` those on loopback. */
  cors?: readonly string[] | undefined;
  private?: boolean | undefined;
  /** Called at the first request from a foreign origin that is served only because no origins were configured. */
  onForeignOrigin?: ((origin: string) => void) | undefined;
}

/** The checks that apply to every route. */
export class OriginGuard {
  readonly #options: OriginOptions;
  readonly #checksHost: boolean;
  #hasWarned = false;

  constructor(options: OriginOptions, isBoundToLoopback: boolean) {
    this.#options = options;
    this.#checksHost = options.private === true && isBoundToLoopback;
  }

  /** Why a request is rejected; undefined if it is not. */
  rejection({ path, headers: { host = '', origin } }: ServerRequest): string | undefined {
    if (this.#checksHost && path.startsWith(ownPrefix) && !LOOPBACK_HOST.test(host)) {
      return `With --private, ${ownPrefix} is served at 127.0.0.1 or localhost, not at '${host}'`;
    }
    if (origin === undefined) return undefined;
    const site = /^https?:\/\/(.*)$/.exec(origin)?.[1] ?? '';
    // The server's own pages, under a name that no other site can rebind.
    if (site === host && (LOOPBACK_HOST.test(host) || IP_HOST.test(host))) return undefined;
    const { cors, onForeignOrigin } = this.#options;
    if (cors === undefined ? LOOPBACK_HOST.test(site) : cors.includes(origin) || cors.includes('*')) return undefined;
    if (this.#isRestricted) return `The origin ${origin} is not allowed. To allow it, start the server with --cors ${origin}`;
    if (!this.#hasWarned) onForeignOrigin?.(origin);
    this.#hasWarned = true;
    return undefined;
  }

  /** Replaces the engine's wildcard in a response's headers with the origin that was allowed. */
  restrict({ headers: { origin } }: ServerRequest, headers: Record<string, string>): void {
    if (origin === undefined || !this.#isRestricted || headers['access-control-allow-origin'] === undefined) return;
    headers['access-control-allow-origin'] = origin;
    headers['vary'] = 'Origin';
  }

  get #isRestricted(): boolean {
    const { cors } = this.#options;
    return cors === undefined ? this.#options.private === true : !cors.includes('*');
  }
}

/** Why a request may not use a route for programs on this machine and the server's own pages; undefined if it may. */
export function localRejection({ sourceIp = '', headers: { host = '', origin } }: ServerRequest): string | undefined {
  if (!isLoopback(sourceIp)) return 'Only programs on the same machine may control the cluster';
  if (!LOOPBACK_HOST.test(host)) return `The cluster can only be controlled at 127.0.0.1 or localhost, not at '${host}'`;
  if (origin !== undefined && origin !== `http://${host}`) return 'Cross-origin requests may not control the cluster';
  return undefined;
}

/** The same for a route that other machines may use too. */
export function sameOriginRejection({ sourceIp = '', headers: { host = '', origin } }: ServerRequest): string | undefined {
  if (isLoopback(sourceIp) && !LOOPBACK_HOST.test(host)) {
    return `The cluster can only be watched at 127.0.0.1 or localhost, not at '${host}'`;
  }
  const isOwn = origin === undefined || origin === `http://${host}` || origin === `https://${host}`;
  return isOwn ? undefined : 'Cross-origin requests may not watch the cluster';
}
