// The wait before a retry that an application awaits. In workerd 1.20260426, no timer fires in a Durable Object's critical section while an
// earlier one is due outside, and the host resets the object after 30 seconds. See "Critical sections" in docs/internals/durable-objects.md.
import { delay, isFake } from './host-timers.js';
import { isWorkerd } from './workerd.js';

declare const IdentityTransformStream: new () => TransformStream;
declare const HTMLRewriter: new () => {
  onDocument(handlers: { end(): void }): { transform(response: Response): Response };
};

/** Outside a section, the handler has run after at most three. Too few would only cost the backoff. */
const ROUND_TRIPS = 16;

/** workerd runs the handlers of an `HTMLRewriter` outside every section, even one that has created it. It delivers a stream's events inside. */
async function isInCriticalSection(): Promise<boolean> {
  let isHeld = true;
  const end = (): void => {
    isHeld = false;
  };
  void new HTMLRewriter()
    .onDocument({ end })
    .transform(new Response(''))
    .text()
    .catch(() => {});
  for (let trip = 0; isHeld && trip < ROUND_TRIPS; trip += 1) {
    const { readable, writable } = new IdentityTransformStream();
    await Promise.all([readable.getReader().read(), writable.close()]);
  }
  return isHeld;
}

/** workerd 1.20261208 has a timer queue for each section. That cannot be probed, so another of its additions stands for it. */
const mayBlockTimers = async (): Promise<boolean> => !('bufferedAmount' in WebSocket.prototype) && isInCriticalSection();

/** About those of a read and a write in memory. */
const MICROTASKS_PER_MS = 32;

/** Fake timers may never fire. Without any wait, retries would stay in step, and only one would succeed in each round. */
async function yieldFor(ms: number): Promise<void> {
  for (let left = ms * MICROTASKS_PER_MS; left > 0; left -= 1) await undefined;
}

/** Waits for `ms`, unless a timer might never fire. Returns whether it has waited. */
export async function retryDelay(ms: number): Promise<boolean> {
  const hasTimers = !isWorkerd || !(await mayBlockTimers().catch(() => false));
  if (hasTimers) await (isFake ? yieldFor(ms) : delay(ms));
  return hasTimers;
}
