// `Snowglobe.connect()`: a database that is served through a port, by a worker or to one. There is no failover.
import { clearHostTimeout, hostTimeout } from '../base/host-timers.js';
import type { Settings } from '../options/options.js';
import type { StorageEvents } from '../persistence/storage-events.js';
import { VersionChangeSignal } from '../persistence/version-change.js';
import { RemoteBackend } from './client.js';
import { PresenceWatch } from './presence-watch.js';
import { isOwnerMessage, PROTOCOL, type SharedOptions } from './protocol.js';
import { isPort, isStub, onWorkerError, type Port, PortTransport } from './transport.js';

/** The options of `Snowglobe.connect()`. */
export interface ConnectOptions {
  /** How long to wait for the other side to call `db.serve()`. By default there is no timeout. */
  timeoutMs?: number;
}

export interface Connection {
  readonly backend: RemoteBackend;
  readonly events: StorageEvents;
  readonly versionChange: VersionChangeSignal;
  /** The owner's options. */
  readonly options: SharedOptions;
  mutex(): never;
  close(): Promise<void>;
}

/** A host's timer with a longer delay fires immediately. */
const TIMER_MS_MAX = 2 ** 31 - 1;
const CLOSED = 'The database was closed by its owner';

/** @throws TypeError if `port` is no port; Error if the other side fails before it serves, times out, or has another protocol version */
export async function connect(port: Port, settings: Settings, options: ConnectOptions = {}): Promise<Connection> {
  const { timeoutMs = Number.POSITIVE_INFINITY } = options;
  if (isStub(port)) {
    throw new TypeError(
      'Snowglobe.connect() expects a MessagePort or a worker, not an RPC stub. Open the database inside the Durable Object and call the methods of the object',
    );
  }
  if (!isPort(port)) throw new TypeError('Snowglobe.connect() expects a MessagePort or a worker');
  if (!(timeoutMs > 0)) throw new TypeError(`timeoutMs must be a positive number of milliseconds, not ${String(timeoutMs)}`);

  const backend = new RemoteBackend(settings);
  const sayHello = (): void => backend.transport?.send(backend.hello);
  const presence = new PresenceWatch(sayHello, () => backend.setUnavailable('The worker that served the database has ended'));
  const versionChange = new VersionChangeSignal();
  let shared: SharedOptions = {};
  let owner: number | undefined;
  const receive = (message: unknown): void => {
    // The release of a worker's lock may overtake its last message, which the backend then ignores.
    const isLeave = isOwnerMessage(message) && message.kind === 'leave';
    if (isLeave && message.owner === owner && message.versionChange) versionChange.fire(message.versionChange);
    backend.receive(message);
  };
  let timer: ReturnType<typeof hostTimeout> | undefined;
  let ignoreErrors = (): void => {};
  try {
    await new Promise<void>((resolve, reject) => {
      const fail = (reason: string): void => {
        backend.setUnavailable(reason);
        reject(new Error(reason));
      };
      ignoreErrors = onWorkerError(port, (cause) => {
        reject(new Error(`The worker failed before it served a database: ${cause.message}`, { cause }));
      });
      backend.onMessage = (message) => {
        if (message.kind === 'welcome' && message.protocol !== PROTOCOL) {
          fail(`The database is served by another release of Snowglobe: protocol version ${message.protocol}, not ${PROTOCOL}`);
        } else if (message.kind === 'welcome') {
          clearHostTimeout(timer);
          ({ owner, options: shared } = message);
          if (!message.hasPresence) resolve();
        } else if (message.kind === 'presence') {
          // The caller may terminate the worker as soon as it is connected.
          void presence.watch(message.lock, 'terminate' in port).then(resolve);
        } else if (message.kind === 'leave') {
          presence.stop();
          backend.setUnavailable(CLOSED);
          // Another database may be served on the same port.
          sayHello();
          resolve();
        }
      };
      backend.transport = new PortTransport(port, receive, () => fail(CLOSED));
      sayHello();
      if (timeoutMs > TIMER_MS_MAX) return;
      const timedOut = `Timed out after ${timeoutMs / 1_000} s waiting for db.serve(port) on the other side`;
      timer = hostTimeout(() => fail(timedOut), timeoutMs);
    });
  } catch (error) {
    presence.end();
    // Without `bye`: it would wait in the port, and could end the server of the next attempt.
    backend.transport?.close();
    throw error;
  } finally {
    clearHostTimeout(timer);
    ignoreErrors();
  }
  const close = (): Promise<void> => {
    presence.end();
    return backend.close();
  };
  const mutex = (): never => {
    throw new Error('An exclusive subscription is not supported through a port');
  };
  return { backend, events: backend.events, versionChange, options: shared, mutex, close };
}
