// A message channel in simulated time.

import { host } from '../model/host.mjs';

/** `change` may replace each message. */
export function linkedPorts(change = (data) => data) {
  const ports = [new EventTarget(), new EventTarget()];
  for (const [at, port] of ports.entries()) {
    port.postMessage = (data) => {
      const event = new MessageEvent('message', { data: change(structuredClone(data)) });
      void host.sleep(1).then(() => ports[1 - at].dispatchEvent(event));
    };
  }
  return ports;
}
