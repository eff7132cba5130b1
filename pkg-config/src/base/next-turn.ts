// Yields to the event loop without a timer, which would take at least a millisecond, and a second in a hidden tab.
import { hostIdle, isFake } from './host-timers.js';
import { isWorkerd } from './workerd.js';

/** Whether background work can rely on timers and on {@link nextTurn}. In workerd, both end with their request. */
export const hasTimers = !isWorkerd && !isFake;

const Channel = 'setImmediate' in globalThis ? undefined : globalThis.MessageChannel;

export function nextTurn(): Promise<void> {
  if (!hasTimers) return Promise.resolve();
  if (Channel === undefined) return hostIdle();
  const { port1, port2 } = new Channel();
  return new Promise((resolve) => {
    port1.onmessage = () => resolve(port1.close());
    port2.postMessage(0);
  });
}
