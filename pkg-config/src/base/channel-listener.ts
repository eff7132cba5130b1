// Chromium crashes the page if it freezes a worker inside a BroadcastChannel's listener, evicts the page from the back/forward cache, and
// has another message for that channel. Only JavaScript can be frozen, so the listener is a native function that posts a task.

/** Whether messages are handled one task after their arrival. */
export const defersMessages = (): boolean =>
  'DedicatedWorkerGlobalScope' in globalThis && /Chrome\//.test(globalThis.navigator?.userAgent);

/** The `message` listener of a BroadcastChannel. `handle` may still be called after the channel is closed. */
export const channelListener = <Event>(handle: (event: Event) => unknown): ((event: Event) => unknown) =>
  // The application may have wrapped the global `setTimeout`.
  defersMessages() ? (Object.getPrototypeOf(globalThis).setTimeout ?? setTimeout).bind(globalThis, handle, 0) : handle;
