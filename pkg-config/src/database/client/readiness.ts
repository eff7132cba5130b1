// `GET /ready`: whether a database's storage works. The route needs no key, so it shows no cause, and its storage calls are rate-limited.
import { deadlineTimer, elapsedMs } from '../../base/host-timers.js';
import { isFull } from '../../base/storage-error.js';
import type { Backend } from '../engine/backend.js';
import type { Settings } from '../options/options.js';

export const readinessPath = '/ready';

const PROBE_INTERVAL_MS = 1_000;
/** Half of Kubernetes' default timeout. A slower probe continues, and a later request shows its result. */
const PROBE_WAIT_MS = 500;

const probedAt = /* @__PURE__ */ new WeakMap<Backend, number>();

/** Matches below every path, because an application may select the database by a prefix. */
export const isReadinessCheck = ({ method, path }: { readonly method: string; readonly path: string }): boolean =>
  (method === 'GET' || method === 'HEAD') && path.split('?')[0]!.endsWith(readinessPath);

export const readinessResponse = (isReady: boolean) => ({
  status: isReady ? 200 : 503,
  headers: { 'content-type': 'text/plain', 'cache-control': 'no-store' },
  body: new TextEncoder().encode(isReady ? 'ready' : 'not ready'),
});

/** The response for several databases behind one address. */
export async function jointReadiness(responses: readonly Promise<{ readonly status: number }>[]) {
  return readinessResponse((await Promise.all(responses)).every(({ status }) => status === 200));
}

/** It probes the storage, because a load balancer sends no other requests to an instance that is not ready. */
export async function isReady(backend: Backend, { readTimeoutMs: timeoutMs, host }: Settings): Promise<boolean> {
  try {
    backend.check();
    // A Worker cancels the I/O of a request that has responded.
    await probe(backend, host.isRequestScoped ? timeoutMs : PROBE_WAIT_MS);
    backend.check();
    backend.checkOwner();
  } catch {
    return false;
  }
  const { fault, error, readError } = backend.storageState() ?? {};
  // A full storage still serves reads, and only deletions may free it.
  return (fault === undefined || isFull(error)) && readError === undefined;
}

async function probe(backend: Backend, waitMs: number): Promise<void> {
  const now = elapsedMs();
  if (now < (probedAt.get(backend) ?? Number.NEGATIVE_INFINITY) + PROBE_INTERVAL_MS) return;
  probedAt.set(backend, now);
  const probed = backend.probeStorage()?.catch(() => {});
  if (probed === undefined) return;
  await new Promise<void>((resolve) => {
    const cancelTimer = deadlineTimer(resolve, waitMs);
    void probed.then(cancelTimer).then(resolve);
  });
}
