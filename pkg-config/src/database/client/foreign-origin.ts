// Keeps the pages of other sites from a database without access keys. A browser sends their requests to any address, but names the
// page in `Origin`.
import type { HttpChannel, HttpResponse } from './http.js';

const LOOPBACK_HOST = /^(?:(?:[\w-]+\.)*localhost|127(?:\.\d+){3}|\[::1\])(?::\d+)?$/i;

/** Whether a host, with or without a port, can only be this machine. */
export const isLoopbackHost = (host: string): boolean => LOOPBACK_HOST.test(host);

/** Empty for `null` and for schemes other than HTTP. */
export const hostOfOrigin = (origin: string): string => /^https?:\/\/(.*)$/.exec(origin)?.[1] ?? '';

/** The response that rejects a request of the Fetch API because of its origin; undefined if it may proceed. */
export async function originRejection(
  endpoint: Pick<HttpChannel, 'exchange'>,
  { origin = '', host, 'sec-fetch-site': relation }: Readonly<Record<string, string>>,
  url: URL,
  signal: AbortSignal,
): Promise<HttpResponse | undefined> {
  const site = hostOfOrigin(origin);
  // A proxy may change the scheme and the host. No page can forge `Sec-Fetch-Site`, unlike `X-Forwarded-Host`.
  if (relation === 'same-origin' || isLoopbackHost(site) || (site !== '' && (site === url.host || site === host)))
    return undefined;
  // Only the engine knows whether there are keys: it may be in another thread or in a Durable Object.
  const keyless = await endpoint.exchange(
    { method: 'GET', path: '/', headers: {}, body: new Uint8Array(0), check: {} },
    signal,
  );
  if (keyless.status !== 200)
    return new TextDecoder().decode(keyless.body).includes('#MissingAuthenticationToken') ? undefined : keyless;
  const message = `The origin ${origin} is not allowed. Set the option credentials, or check the Origin header yourself and remove it`;
  const body = new TextEncoder().encode(JSON.stringify({ message }));
  return { status: 403, headers: { 'content-type': 'application/x-amz-json-1.0' }, body };
}
