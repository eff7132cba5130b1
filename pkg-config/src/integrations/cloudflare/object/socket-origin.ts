// CORS does not apply to WebSockets, so any site could open one with the user's cookies.

/** The response that rejects an upgrade request of another site's page; undefined if it may proceed. A proxy may change the scheme. */
export function foreignSocketRejection({ headers, url }: Request): Response | undefined {
  const origin = headers.get('Origin');
  if (origin === null || origin.replace(/^https?:\/\//, '') === new URL(url).host) return undefined;
  const message =
    'The WebSocket is from another origin. Forward the request with its URL, or check the Origin header yourself and remove it';
  return Response.json({ error: { name: 'AccessDeniedException', message } }, { status: 403 });
}
