// workerd has no request id, but rejects the use of another request's I/O objects. An unused socket is a cheap one, whose getters throw.

/**
 * Returns a test for whether the running request is still this one. All events of a Durable Object count as one request.
 * Undefined in the global scope, which has no I/O objects, and on other hosts.
 */
export function requestProbe(): (() => boolean) | undefined {
  const { WebSocketPair } = globalThis as { WebSocketPair?: new () => [WebSocket] };
  let socket: WebSocket | undefined;
  try {
    socket = WebSocketPair && new WebSocketPair()[0];
  } catch {
    return undefined;
  }
  return socket && (() => isAccessible(socket));
}

function isAccessible(socket: WebSocket): boolean {
  try {
    return socket.readyState !== undefined;
  } catch {
    return false;
  }
}
