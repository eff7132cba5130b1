// An object without `credentials` cannot authenticate an HTTP request, so it serves only those that its caller vouches for.
import type { Snowglobe } from '../../../api/snowglobe.js';
import type { Failure } from '../../../base/serialized-error.js';
import type { AbortSignalLike } from '../../../database/client/caller.js';
import { answerFetch, errorResponse, type HttpEndpoint, type HttpRequest } from '../../../database/client/http.js';
import { withStatusRoute } from '../../../database/client/status-route.js';
import type { EncodedRequest } from '../../../database/engine/backend.js';
import type { Settings } from '../../../database/options/options.js';
import { FlatView } from '../request-view.js';

export const CLOSED = {
  name: 'AccessDeniedException',
  status: 403,
  message:
    'This object has no credentials, so it rejects HTTP requests. Return credentials from options(). ' +
    'If your Worker authenticates every caller, use connect(namespace, name, { trustFetch: true }).fetch()',
} satisfies Failure;

/** Only a POST executes an operation, so health checks pass. */
const needsTrust = (method: string | undefined, isAccessCheck: boolean): boolean => method === 'POST' || isAccessCheck;

/** Whether the object must reject a request of `connect()`. */
export function isClosedTo({ operation, bytes }: EncodedRequest, { credentials }: Settings): boolean {
  if (operation !== undefined || credentials !== undefined) return false;
  const request = new FlatView(bytes);
  if (request.member('isTrusted') !== undefined) return false;
  return needsTrust(request.member('method')?.text(), request.member('check') !== undefined);
}

/** Applies the rule to `this.db`. Its own clients use the endpoint directly. A new shard gets its `settings` later. */
export function closeEndpoint(db: Snowglobe, settings: Settings): void {
  const open = db.httpEndpoint();
  const { status, ...error } = CLOSED;
  const headers = { 'content-type': 'application/x-amz-json-1.0' };
  const exchange = async (request: HttpRequest, signal?: AbortSignalLike) =>
    settings.credentials === undefined && request.isTrusted !== true && needsTrust(request.method, request.check !== undefined)
      ? errorResponse({ headers }, { ...error, $metadata: { httpStatusCode: status } })
      : open.exchange(request, signal);
  const closed: HttpEndpoint = Object.create(open, { exchange: { value: exchange } });
  db.httpEndpoint = () => closed;
  db.fetch = (input, init) => answerFetch(withStatusRoute(closed, db), input, init);
}
