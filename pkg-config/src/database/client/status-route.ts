// `status()` through `fetch()`, for `snowglobe status` and `snowglobe console`.
import type { HttpChannel } from './http.js';

export const statusPath = '/_snowglobe/status';

type Exchanger = Pick<HttpChannel, 'exchange'>;

/**
 * Adds the route below every path, because an application may select the database by a prefix. It requires the same signature as an
 * operation. An application that lets health checks or certain operations pass unauthenticated does not expose it.
 */
export const withStatusRoute = (endpoint: Exchanger, db: { status(): Promise<unknown> }): Exchanger => ({
  async exchange(request, signal) {
    const { method, path, headers } = request;
    if (method !== 'POST' || 'x-amz-target' in headers || !path.split('?')[0]!.endsWith(statusPath))
      return endpoint.exchange(request, signal);
    const checked = await endpoint.exchange({ ...request, check: { service: 'dynamodb' } }, signal);
    if (checked.status !== 200) return checked;
    const body = new TextEncoder().encode(JSON.stringify(await db.status()));
    return { status: 200, headers: { 'content-type': 'application/json', 'cache-control': 'no-store' }, body };
  },
});
