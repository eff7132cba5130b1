// Local stream sockets for the processes of fake-machine.mjs: the part of `node:net` that followers use. A chunk may be split, a suspended
// process accepts connections but handles no event, and the sockets of a dead one are closed.

import { EventEmitter } from 'node:events';
import { systemError } from './fake-volume.mjs';

class Socket extends EventEmitter {
  destroyed = false;
  peer;
  #events = Promise.resolve();

  constructor(network, process) {
    super();
    Object.assign(this, { network, process });
    network.sockets.add(this);
  }

  /** Runs an event in this socket's process, after the earlier ones. */
  schedule(event) {
    this.#events = this.#events
      .then(this.network.wait)
      .then(() => this.process.resumed)
      .then(event);
  }

  unref() {
    return this;
  }

  write(bytes, done) {
    const { peer } = this;
    const cut = this.network.cut(bytes.length);
    this.schedule(() => {
      for (const chunk of this.destroyed ? [] : [bytes.subarray(0, cut), bytes.subarray(cut)])
        if (chunk.length > 0) peer.schedule(() => peer.destroyed || peer.emit('data', chunk));
      done();
    });
  }

  end() {
    this.destroy();
  }

  destroy() {
    if (this.destroyed) return;
    this.destroyed = true;
    this.network.sockets.delete(this);
    for (const end of [this, this.peer]) end?.schedule(() => end.emit('close'));
  }
}

export class Network {
  sockets = new Set();
  servers = new Map();
  #isIsolated = false;

  /** `wait()` is the latency of an event, and `cut(length)` the position at which a write is split. */
  constructor({ wait, cut }) {
    Object.assign(this, { wait, cut });
  }

  netOf(process) {
    return {
      connect: ({ path }, connected) => this.#connect(process, path, connected),
      createServer: (accept) => {
        const server = Object.assign(new EventEmitter(), { process, accept, unref() {} });
        server.listen = ({ path }, listening) => {
          this.servers.set(path, server);
          server.close = () => this.servers.delete(path);
          queueMicrotask(listening);
        };
        return server;
      },
    };
  }

  #connect(process, path, connected) {
    const [client, server] = [new Socket(this, process), this.servers.get(path)];
    if (this.#isIsolated || !process.isAlive || !server?.process.isAlive) {
      client.schedule(() => client.emit('error', systemError(this.#isIsolated ? 'EAGAIN' : 'ECONNREFUSED')));
      client.destroy();
      return client;
    }
    client.peer = Object.assign(new Socket(this, server.process), { peer: client });
    client.schedule(connected);
    client.peer.schedule(() => (this.servers.has(path) ? server.accept(client.peer) : client.peer.destroy()));
    return client;
  }

  /** Closes the sockets of a process, or all. */
  disconnect(process) {
    for (const socket of this.sockets) if (socket.process === (process ?? socket.process)) socket.destroy();
  }

  /** Lets nobody connect until the returned function is called. */
  isolate() {
    this.#isIsolated = true;
    this.disconnect();
    return () => (this.#isIsolated = false);
  }
}
