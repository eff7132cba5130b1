// The routes of `snowglobe serve`: one table of path, access rule and handler. It needs no particular HTTP server.

import type { DatabaseStatus } from '../../api/status/types.js';
import type { AccessCheck, HttpRequest, HttpResponse } from '../../database/client/http.js';
import { isReadinessCheck, jointReadiness, readinessPath } from '../../database/client/readiness.js';
import { statusPath } from '../../database/client/status-route.js';
import type { Credentials } from '../../database/options/options.js';
import type { Cluster } from '../../emulator/cluster/cluster.js';
import type { Metrics } from '../../emulator/metrics/metrics.js';
import { type Authorizer, allowAll, authorizerOf, type Denial } from './access.js';
import { answerScaling, isScaling, rejectScaling, type ScaledRegions } from './autoscaling.js';
import { answerBuckets, bucketsPath, type ServedBuckets } from './buckets.js';
import { clusterPath, control, watch, watchPath } from './cluster.js';
import { controlFork, exchangeWithFork, forkControlPath, forkPath, type ServedForks } from './forks.js';
import { type LiveDatabase, LiveQueries, livePath } from './live.js';
import { type BodyReply, errorIn, json, type Reply, type ServerRequest, validationError } from './messages.js';
import { answerCloudWatch, answerMethod, answerPrometheus, isCloudWatch, methodsPath, rejectCloudWatch } from './metrics.js';
import { localRejection, OriginGuard, type OriginOptions, prometheusPath, sameOriginRejection } from './origins.js';
import { type PastDatabase, PastEndpoint, pastPath } from './past.js';
import { answerRequests, requestsPath } from './request-log.js';
import { answerStatus } from './status.js';

/** What the server needs of a database. */
export interface Endpoint {
  exchange(request: HttpRequest): Promise<HttpResponse>;
  /** What the console shows of the cluster. */
  describe(): unknown;
}

/** What is served beside DynamoDB's API. */
export interface RouteOptions extends OriginOptions {
  /** The cluster that programs on this machine may control. */
  control?: Cluster | undefined;
  /** The forks that programs on this machine may create and control. */
  forks?: ServedForks | undefined;
  /** The cluster that the console may watch. */
  watch?: Cluster | undefined;
  metrics?: Metrics | undefined;
  status?: (() => Promise<DatabaseStatus>) | undefined;
  /** The databases for Application Auto Scaling. */
  scaled?: ScaledRegions | undefined;
  /** The database for live queries. */
  live?: LiveDatabase | undefined;
  /** The database for reads of the past. */
  past?: PastDatabase | undefined;
  buckets?: ServedBuckets | undefined;
  /** The database's access keys. */
  credentials?: Credentials | undefined;
  /** Returns the console's file for a request, if there is one. */
  files?: ((request: ServerRequest) => Promise<BodyReply | undefined>) | undefined;
  /** Returns another database for a request, or a denial. It is called only for requests from allowed origins. */
  select?: ((request: ServerRequest) => Selection | Promise<Selection>) | undefined;
  /** The open databases that `select` can return. The server is ready only if they are, too. */
  others?: (() => readonly ServedDatabase[]) | undefined;
  /** Called with the error of each request that gets status 500, and of each live query that fails. */
  onInternalError?: ((error: { message: string; cause?: unknown }) => void) | undefined;
}

/** A database, with the options that differ from one database to another. */
export interface ServedDatabase {
  readonly endpoint: Endpoint;
  readonly options: RouteOptions;
}

/** Undefined selects the default database. */
export type Selection = ServedDatabase | Pick<Denial, 'message'> | undefined;

export interface Route {
  /** How the documentation and the start-up message name it. */
  readonly name: string;
  matches(request: ServerRequest): boolean;
  /**
   * When a database with access keys requires one: `always`, unless `private` is false, or `never`. With `signature`, the engine verifies the
   * request when the handler passes it on.
   */
  readonly key: 'always' | 'private' | 'never' | 'signature';
  /** The service that requests may be signed for. HTTP Basic is accepted in any case. */
  readonly service?: AccessCheck['service'];
  /** If true, the default database handles it, whichever one the request's key and region select. */
  readonly isShared?: boolean;
  /** The response to a request without a valid key; by default an HTTP Basic challenge. */
  reject?(denial: Denial, request: ServerRequest): Reply | Promise<Reply>;
  /** A restriction of pages and machines beyond the one that applies to all routes. */
  restriction?(request: ServerRequest): string | undefined;
  /** A handler that reads or changes a table must pass its action to `authorize`. */
  handle(request: ServerRequest, authorize: Authorizer): Reply | Promise<Reply>;
}

const get =
  (wanted: string) =>
  ({ method, path }: ServerRequest): boolean =>
    method === 'GET' && path === wanted;

/** The first route that matches handles a request. */
function routesOf(endpoint: Endpoint, options: RouteOptions, past: PastEndpoint | undefined, origins: OriginGuard): Route[] {
  const { control: controlled, watch: watched, forks, metrics, status, scaled, buckets, files } = options;
  const live = options.live && new LiveQueries(options.live, options.onInternalError);
  const api = async (request: ServerRequest): Promise<Reply> => ({
    api: await endpoint.exchange({ ...request, isSummedByHost: true }),
  });
  const routes: (Route | undefined)[] = [
    {
      // First, because nearly all requests are operations.
      name: 'DynamoDB',
      matches: ({ method, path, headers }) =>
        method === 'POST' && path === '/' && headers['x-amz-target']?.startsWith('DynamoDB') === true,
      key: 'signature',
      handle: api,
    },
    { name: clusterPath, matches: get(clusterPath), key: 'private', handle: () => json(200, endpoint.describe()) },
    controlled && {
      name: `${clusterPath}/*`,
      matches: ({ path }) => path.startsWith(`${clusterPath}/`),
      key: 'private',
      restriction: localRejection,
      handle: (request, authorize) => control(controlled, request, authorize),
    },
    forks && {
      name: `${forkPath}*`,
      matches: ({ method, path }) => method === 'POST' && path.startsWith(forkPath),
      // Only an authenticated request may create a fork.
      key: 'always',
      service: 'dynamodb',
      isShared: true,
      restriction: localRejection,
      reject: (_, request) => api(request),
      handle: async (request) => ({ api: await exchangeWithFork(forks, request) }),
    },
    forks && {
      name: `${forkControlPath}*`,
      matches: ({ path }) => path.startsWith(forkControlPath),
      key: 'private',
      isShared: true,
      restriction: localRejection,
      handle: (request, authorize) => controlFork(forks, request, authorize),
    },
    watched && {
      name: watchPath,
      matches: get(watchPath),
      key: 'private',
      restriction: sameOriginRejection,
      handle: (request) => watch(watched, controlled !== undefined && localRejection(request) === undefined),
    },
    live && {
      name: livePath,
      matches: ({ path }) => path.split('?')[0] === livePath,
      key: 'always',
      restriction: sameOriginRejection,
      handle: (request, authorize) => live.answer(request, authorize),
    },
    {
      name: bucketsPath,
      matches: ({ method, path }) => method === 'GET' && `${path}/`.startsWith(`${bucketsPath}/`),
      key: 'always',
      restriction: sameOriginRejection,
      handle: ({ path }) => answerBuckets(buckets, path),
    },
    past && {
      name: `${pastPath}*`,
      // A preflight carries no key, and the current database answers it as well.
      matches: ({ method, path }) => method !== 'OPTIONS' && path.startsWith(pastPath),
      key: 'always',
      service: 'dynamodb',
      // The current database rejects it with the error that AWS's clients expect.
      reject: (_, request) => api(request),
      handle: async (request) => ({ api: await past.exchange({ ...request, isSummedByHost: true }) }),
    },
    metrics && {
      name: requestsPath,
      matches: ({ path }) => path.split('?')[0] === requestsPath,
      key: 'always',
      restriction: sameOriginRejection,
      handle: (request, authorize) => answerRequests({ metrics, describe: () => endpoint.describe() }, request, authorize),
    },
    status && {
      name: statusPath,
      matches: ({ method, path }) => (method === 'GET' || method === 'POST') && path.split('?')[0]!.endsWith(statusPath),
      // It shows the errors of the storage.
      key: 'always',
      service: 'dynamodb',
      restriction: sameOriginRejection,
      handle: () => answerStatus(status),
    },
    metrics && { name: prometheusPath, matches: get(prometheusPath), key: 'always', handle: () => answerPrometheus(metrics) },
    metrics && {
      name: `${methodsPath}*`,
      matches: ({ path }) => path.startsWith(methodsPath),
      key: 'private',
      // `snowglobe rehearse --record` signs: its keys may be real ones, whose secret must not be sent.
      service: 'dynamodb',
      restriction: sameOriginRejection,
      handle: (request) => answerMethod(metrics, request),
    },
    metrics && {
      name: 'CloudWatch',
      matches: isCloudWatch,
      key: 'private',
      service: 'monitoring',
      reject: rejectCloudWatch,
      handle: (request) => answerCloudWatch(metrics, request),
    },
    scaled && {
      name: 'Application Auto Scaling',
      matches: isScaling,
      key: 'always',
      service: 'application-autoscaling',
      reject: rejectScaling,
      handle: (request, authorize) => answerScaling(scaled, request, authorize),
    },
    {
      name: readinessPath,
      matches: isReadinessCheck,
      key: 'never',
      handle: (request) =>
        jointReadiness([{ endpoint }, ...(options.others?.() ?? [])].map((served) => served.endpoint.exchange(request))),
    },
    {
      name: 'Health check and console',
      matches: ({ method }) => method === 'GET' || method === 'HEAD',
      key: 'never',
      handle: async (request) => {
        const file = await files?.(request);
        return file ? { ...file, headers: { ...file.headers, ...origins.framingHeaders } } : api(request);
      },
    },
    // Operations at other paths, GetCallerIdentity of STS, DescribeKey of KMS, and preflights.
    { name: 'Other requests', matches: () => true, key: 'signature', handle: api },
  ];
  return routes.filter((route) => route !== undefined);
}

/** Applies the access rules, and passes requests to their handlers. */
export class Router {
  readonly routes: readonly Route[];
  readonly #endpoint: Endpoint;
  readonly #options: RouteOptions;
  readonly #origins: OriginGuard;
  readonly #past: PastEndpoint | undefined;
  /** The routers of the databases that `select` has returned. */
  readonly #others = new Map<ServedDatabase, Router>();

  constructor(endpoint: Endpoint, options: RouteOptions, isBoundToLoopback: boolean) {
    this.#endpoint = endpoint;
    this.#options = options;
    this.#origins = new OriginGuard(options, isBoundToLoopback, options.credentials !== undefined);
    this.#past = options.past && new PastEndpoint(options.past);
    this.routes = routesOf(endpoint, options, this.#past, this.#origins);
  }

  /** The routes that need no key although the database has keys, because `private` is false. */
  get openRoutes(): string[] {
    return this.routes.filter((route) => this.#isKeyOptional(route)).map(({ name }) => name);
  }

  async answer(request: ServerRequest): Promise<Reply> {
    const route = this.#routeOf(request);
    const rejection = route.restriction?.(request) ?? this.#origins.rejection(request);
    if (rejection !== undefined) return json(403, { message: rejection });
    const isDefault = this.#options.select === undefined || route.key === 'never' || route.isShared === true;
    const reply = await (isDefault ? this.#respond(route, request) : this.#respondFromSelected(route, request));
    if ('api' in reply) this.#origins.restrict(request, reply.api.headers);
    return reply;
  }

  close(): void {
    this.#past?.close();
    for (const router of this.#others.values()) router.close();
  }

  #routeOf(request: ServerRequest): Route {
    return this.routes.find(({ matches }) => matches(request))!;
  }

  async #respondFromSelected(route: Route, request: ServerRequest): Promise<Reply> {
    const selected = await this.#options.select?.(request);
    if (selected === undefined) return this.#respond(route, request);
    if ('message' in selected) return { api: validationError(selected.message) };
    // Its origin guard is not used: this router's has accepted the request.
    const router =
      this.#others.get(selected) ?? new Router(selected.endpoint, { ...this.#options, ...selected.options }, false);
    this.#others.set(selected, router);
    return router.#respond(router.#routeOf(request), request);
  }

  async #respond(route: Route, request: ServerRequest): Promise<Reply> {
    const reply = await this.#handle(route, request);
    if ('api' in reply && reply.api.status === 500)
      this.#options.onInternalError?.({ ...errorIn(reply.api), cause: reply.api.cause });
    return reply;
  }

  async #handle(route: Route, request: ServerRequest): Promise<Reply> {
    const { key, service, reject = challenge } = route;
    const needsCheck = this.#options.credentials !== undefined && (key === 'always' || key === 'private');
    if (!needsCheck) return route.handle(request, allowAll);
    const isKeyOptional = this.#isKeyOptional(route);
    const authorize = authorizerOf((check) => this.#endpoint.exchange(check), request, { service, isKeyOptional });
    const denial = isKeyOptional ? undefined : await authorize({});
    return denial === undefined ? route.handle(request, authorize) : reject(denial, request);
  }

  #isKeyOptional({ key }: Route): boolean {
    return key === 'private' && this.#options.credentials !== undefined && this.#options.private === false;
  }
}

/** Browsers answer a challenge with a password dialog. A page that has its own form says so with `X-Requested-With`. */
function challenge(_: Denial, { headers }: ServerRequest): Reply {
  const message = 'An access key is required: send its ID as the user name and its secret as the password';
  const isScript = headers['x-requested-with'] !== undefined;
  return json(401, { message }, isScript ? {} : { 'www-authenticate': 'Basic realm="snowglobe", charset="UTF-8"' });
}
