// Presents the sockets of a handle to its `Participant` as the channels of a browser: one for all handles, and one for each follower.
import { isRecord } from '../../base/checks.js';
import type { Channel } from '../election/site.js';
import type { FailoverBackend } from '../remote/failover.js';
import type { Link, Message } from './link.js';
import { MutexClient, MutexTable } from './mutexes.js';

/** It has at most one `PortTransport`, whose envelope it removes. */
class SocketChannel implements Channel {
  readonly #listeners = new Map<string, (data?: unknown) => void>();

  constructor(
    private readonly post: (content: unknown) => void,
    private readonly onUnused?: () => void,
  ) {}

  postMessage({ snowglobe }: { snowglobe: unknown }): void {
    this.post(snowglobe);
  }

  on(type: string, listener: (data?: unknown) => void): void {
    this.#listeners.set(type, listener);
  }

  off(type: string): void {
    if (this.#listeners.delete(type) && type === 'message') this.onUnused?.();
  }

  emit(type: 'message' | 'exit', content?: unknown): void {
    this.#listeners.get(type)?.({ snowglobe: content });
  }

  close(): void {}
}

export class Channels {
  readonly mutexes = new MutexClient();
  readonly all = new SocketChannel((content) => this.#broadcast(content));
  readonly own = new SocketChannel((content) => this.#owner?.send({ kind: 'direct', content }));
  /** While it is set, a dropped follower stays connected, and so does not contend for the lock. */
  holdsFollowers = (): boolean => false;
  #owner: Link | undefined;
  #table = new MutexTable();
  readonly #links = new Set<Link>();
  readonly #followers = new Map<unknown, SocketChannel>();

  constructor(private readonly backend: FailoverBackend) {}

  /** The owner's end of a follower that has said hello. */
  of(client: number): Channel {
    return this.#followers.get(client)!;
  }

  #broadcast(content: unknown, except?: Link): void {
    if (isRecord(content) && content['kind'] === 'key') return;
    for (const link of [this.#owner, ...this.#links]) if (link !== except) link?.send({ kind: 'broadcast', content });
  }

  /** Resolves when the link is closed. */
  async follow(link: Link): Promise<void> {
    this.#owner = link;
    link.listen((message) => {
      if (message['kind'] === 'grant') this.mutexes.receive(message);
      else (message['kind'] === 'direct' ? this.own : this.all).emit('message', message['content']);
    });
    this.mutexes.connect((message) => link.send(message));
    this.all.emit('message', { kind: 'here' });
    await link.closed;
    this.#owner = undefined;
    this.backend.forgetOwner();
    this.mutexes.connect(undefined);
  }

  lead(): void {
    const table = new MutexTable();
    this.#table = table;
    this.mutexes.connect((message) => void table.receive(message, this.mutexes.receive));
  }

  serve(link: Link): void {
    const table = this.#table;
    const send = (message: Message): void => link.send(message);
    // Messages of a dropped follower must not reach its next server, after a gap. So it has to connect again.
    const drop = (): void => {
      this.#links.delete(link);
      if (!this.holdsFollowers()) link.end();
    };
    const channel = new SocketChannel((content) => send({ kind: 'direct', content }), drop);
    let client: unknown;
    const onHello = (hello: Message): void => {
      // The last upload may take long, and followers must not time out meanwhile.
      if (!this.backend.isOpen) return void send({ kind: 'direct', content: { kind: 'opening' } });
      client ??= hello['from'];
      if (this.#followers.get(client) !== channel) this.#followers.get(client)?.emit('exit');
      this.#followers.set(client, channel);
      if (hello['version'] !== undefined) this.#broadcast(hello, link);
      this.all.emit('message', hello);
    };
    this.#links.add(link);
    void link.closed.then(() => {
      this.#links.delete(link);
      channel.emit('exit');
      if (this.#followers.get(client) === channel) this.#followers.delete(client);
      return table.releaseAll(send);
    });
    link.listen((message) => {
      const { kind, content } = message;
      if (!this.#links.has(link)) return;
      if (kind === 'direct') channel.emit('message', content);
      else if (kind === 'acquire' || kind === 'reclaim' || kind === 'release') void table.receive(message, send);
      else if (isRecord(content) && content['kind'] === 'who') onHello(content);
    });
  }
}
