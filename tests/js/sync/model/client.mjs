// One process or tab that has a replica open.

import { byName, showItems } from './application.mjs';

/** The errors of a storage fault or a failover. They leave the outcome of a request unknown. */
const FAULTS = ['InternalServerError', 'ServiceUnavailable', 'DatabaseClosedError', 'StorageError', 'DiskError'];

export class Client {
  isAlive = true;
  /** The latest results of its live queries, and the latest `sync` event. */
  latest = {};
  /** The results of the live query on `Tasks` since the last observation. */
  results = [];
  /** The requests in flight. */
  requests = new Set();
  #world;
  #replica;

  constructor(world, replica, name) {
    this.#world = world;
    this.#replica = replica;
    this.name = name;
    this.process = replica.device.start(name, () => {
      if (this.isAlive && world.fault('crashesInStorageCalls', 0.015)) replica.crash(this);
    });
  }

  open(options) {
    const world = this.#world;
    const send = async (text) => {
      if (!this.isAlive) throw new Error('the process is gone');
      return world.deployment.run(() => this.#replica.network.send(text)).finally(() => this.process.whenRunning());
    };
    const open = async () => {
      this.db = await world.product.openReplica({ ...options, ...this.process.options, auto: false, transport: { send } });
      if (!this.isAlive) return this.process.kill(this.db);
      this.doc = this.db.documentClient();
      this.db.on('versionchange', () => this.#replica.crash(this));
      if (world.has.observers) this.#observe();
    };
    // A template reports a table that it cannot create as a plain error.
    return this.request(`opens version ${options.version}`, open, ({ name }) => name === 'Error' && this.#replica.isDisturbed);
  }

  #observe() {
    const onError = (error) => {
      this.hasLostObserver = true;
      if (this.isAlive && !this.#replica.isDisturbed)
        this.#world.report(`a live query of ${this.name} ends with ${error}`, error);
    };
    const onTable = ({ Items }) => {
      this.latest.table = byName(Items);
      this.results.push(this.latest.table);
      this.#world.detail(`${this.name} live: ${showItems(this.latest.table)}`);
    };
    this.doc.live({ TableName: 'Tasks' }, onTable, onError);
    this.doc.live({ TableName: 'Tasks', IndexName: 'ByLabel' }, ({ Items }) => (this.latest.index = byName(Items)), onError);
    this.db.on('sync', (status) => (this.latest.status = status));
  }

  /** Resolves with `{ isDone, value }`, with `{ error }`, or with `{}` after a crash. An error needs a fault, unless `isExpected(error)`. */
  async request(what, call, isExpected = () => false) {
    const world = this.#world;
    if (!this.isAlive) return {};
    world.detail(`${this.name} ${what}`);
    const request = { what };
    this.requests.add(request);
    const outcome = await new Promise((resolve) => {
      request.abandon = () => resolve({});
      this.process
        .run(async () => call(this))
        .then(
          (value) => resolve({ isDone: true, value }),
          (error) => resolve({ error }),
        );
    });
    this.requests.delete(request);
    const { error, isDone } = outcome;
    world.detail(`${this.name} ${what}: ${error ?? (isDone ? 'done' : 'abandoned')}`);
    if (error && !isExpected(error)) {
      const isDamaged = [error.reason, error.cause?.reason].includes('damaged');
      if (isDamaged || !this.#replica.isDisturbed || !FAULTS.includes(error.name))
        world.fail(`${this.name} ${what}: ${error}`, error);
    }
    return outcome;
  }

  kill() {
    this.isAlive = false;
    for (const { abandon } of this.requests) abandon();
    this.process.kill(this.db);
  }
}
