// A database that is served through a port: by a worker, or to one.
import { clearHostTimeout, hostTimeout } from '../base/host-timers.js';
import { RemoteDatabase } from './client.js';
import { PresenceWatch } from './presence.js';
import { type GuestMessage, PROTOCOL, type SharedOptions } from './protocol.js';
import { SharedDatabase } from './shared-database.js';
import { isPort, isStub, onWorkerError, type Port } from './transport.js';

/** How `Snowglobe.connect()` waits. */
export interface ConnectOptions {
  /** How long the other side may take until it serves a database. Without it, `connect()` waits for as long as that takes. */
  timeoutMs?: number;
}

/** What timers of hosts can count: longer ones would end at once. */
const LONGEST_MS = 2 ** 31 - 1;

export class Connection extends SharedDatabase {
  #watch: PresenceWatch | undefined;

  /** @throws TypeError if that is no port; Error if the other side fails before it serves, takes too long, is gone, or has another release */
  static async open(port: Port, { timeoutMs = Number.POSITIVE_INFINITY }: ConnectOptions = {}): Promise<Connection> {
    if (isStub(port)) {
      throw new TypeError(
        'Snowglobe.connect() takes a MessagePort or a worker, not an RPC stub. Open the database inside the Durable Object and call the methods of the object',
      );
    }
    if (!isPort(port)) throw new TypeError('Snowglobe.connect() takes a MessagePort or a worker');
    if (!(timeoutMs > 0)) throw new TypeError(`timeoutMs is a number of milliseconds, not ${String(timeoutMs)}`);
    const connection = new Connection({});
    let ignoreErrors = (): void => {};
    let timer: ReturnType<typeof hostTimeout> | undefined;
    const welcomed = new Promise<void>((resolve, reject) => {
      ignoreErrors = onWorkerError(port, (cause) => {
        reject(new Error(`The worker failed before it served a database: ${cause.message}`, { cause }));
      });
      const { remote } = connection;
      const terminated = 'The worker that served the database has ended';
      const introduce = (): void => remote.say(RemoteDatabase.introduction(remote.id) as GuestMessage);
      const watch = new PresenceWatch(introduce, () => remote.refuse(terminated));
      connection.#watch = watch;
      // The caller may terminate the worker as soon as it is connected.
      remote.onPresence = (lock) => void watch.follow(lock, 'terminate' in port).then(resolve);
      remote.onWelcome = ({ options, protocol, hasPresence }) => {
        clearHostTimeout(timer);
        Object.assign(connection.options as Record<string, unknown>, options);
        if (protocol !== PROTOCOL) reject(new Error('The database is served by another release of Snowglobe'));
        else if (!hasPresence) resolve();
      };
      const gone = 'The database was closed where it is served';
      remote.onLeave = () => {
        watch.stop();
        remote.refuse(gone);
        resolve();
      };
      remote.listen(port, () => {
        reject(new Error(gone));
        remote.refuse(gone);
      });
      introduce();
      if (timeoutMs > LONGEST_MS) return;
      timer = hostTimeout(() => {
        remote.giveUp();
        reject(
          new Error(`Nobody has served a database through this port for ${timeoutMs / 1_000} s: db.serve(port) does that`),
        );
      }, timeoutMs);
    });
    try {
      await welcomed;
    } catch (error) {
      connection.#watch?.end();
      throw error;
    } finally {
      clearHostTimeout(timer);
      ignoreErrors();
    }
    return connection;
  }

  /** The options of the database, as far as others know them. */
  get known(): SharedOptions {
    return this.options;
  }

  protected async close(): Promise<void> {
    this.#watch?.end();
    this.remote.end();
  }
}
