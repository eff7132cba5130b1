// Disposable servers on simulated machines and simulated time, with one bucket.

import { Machine } from '../../support/fake-machine.mjs';
import { Volume } from '../../support/fake-volume.mjs';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { imports, installPatches, switches } from '../model/patches.mjs';
import { load } from '../support/compiled.mjs';

const canary = (file, find, replace) => ({ file: `${file}.js`, find, replace });

/** The rules whose removal must fail a seed of lease-model.test.mjs. */
export const CANARIES = {
  'a holder responds to a challenge': canary(
    'deployments/archive/disposable/lease-keeper',
    'waitMs: () => 0',
    'waitMs: () => (CANARY ? Infinity : 0)',
  ),
  'a restore follows the last upload of the holder': canary(
    'deployments/archive/disposable/open',
    'log.last?.number !== next',
    '$& && !CANARY',
  ),
  'an outdated directory does not serve': canary(
    'database/archive/lease',
    'if (this.isForeign)',
    'if (this.isForeign && !CANARY)',
  ),
};
const ARCHIVE_FLAG = canary('tools/cli/archive/location', 'existingArchive(location) {', '$& return modelSwitches.bucket;');

for (const error of installPatches({ ...CANARIES, always: ARCHIVE_FLAG }).values()) throw error;
export const { Snowglobe } = await load('entries/node.js');
const { Folder } = await load('hosts/directory/folder.js');
export const { passLeaseOn } = await load('deployments/archive/disposable/lease-keeper.js');
const { archiveCommand } = await load('tools/cli/archive/commands.js');
for (const module of imports) await module;
await host.until(Snowglobe.open({ storage: 'memory' }).then((db) => db.close()));

const { TableName } = ID_TABLE;

export class Server {
  db;
  /** `down`, `hanging`, or the milliseconds that each of its calls to the bucket takes. */
  link = 0;
  calls = [];
  volume = new Volume();
  #machine = new Machine(this.volume, { name: 'a', wait() {} });
  #process;

  constructor(site, root = '/data') {
    Object.assign(this, { site, root });
  }

  #adapter(process) {
    const { site } = this;
    const call = (method) => async (key, value) => {
      this.calls.push(`${method} ${key}`);
      if (this.link === 'hanging') await new Promise(() => {});
      if (this.link > 0) await host.sleep(this.link);
      if (this.link === 'down' || !process.isAlive) throw new Error('the bucket is down');
      const changes = method === 'batch' || method === 'delete' || (method === 'put' && site.bucket.values.has(key));
      if (site.isProtected && changes) throw new Error('the object is locked');
      const result = await site.bucket[method](key, value);
      if (site.losesResponse?.(method, key)) throw new Error('the connection was reset');
      return result;
    };
    return Object.fromEntries(['get', 'list', 'put', 'create', 'delete', 'batch'].map((method) => [method, call(method)]));
  }

  async start(restoreIfEmpty = true, more = {}) {
    this.#process?.kill();
    const process = this.#machine.spawn();
    this.#process = process;
    const [storage, archive] = [
      await Folder.open(this.root, true, process),
      { storage: this.#adapter(process), restoreIfEmpty },
    ];
    this.db = await Snowglobe.open({ storage, archive, template: ID_TABLE, ...more });
    return this;
  }

  put(id) {
    return this.db.documentClient().put({ TableName, Item: { id } });
  }

  async ids() {
    const { Items } = await this.db.documentClient().scan({ TableName, ConsistentRead: true });
    return Items.map(({ id }) => id).sort((a, b) => a - b);
  }

  async stop() {
    const { db } = this;
    this.db = undefined;
    await db.close();
  }

  crash() {
    this.#process?.kill();
    void this.db?.session.persistence.abandon(new Error('crashed')).catch(() => {});
    void this.db?.close().catch(() => {});
    this.db = undefined;
  }
}

export class Site {
  servers = [];
  /** It forbids deletions and overwrites. */
  isProtected = false;
  /** Decides whether a call fails after it has taken effect. */
  losesResponse;

  constructor(bucket = new MemoryBucket()) {
    this.bucket = bucket;
  }

  /** Stores the item 0 in a new archive. */
  async create() {
    const first = await this.server().start(false);
    await first.put(0);
    await first.stop();
    return this;
  }

  get leaseKeys() {
    return [...this.bucket.values.keys()].filter((key) => key.includes('/lease/'));
  }

  server(root) {
    this.servers.push(new Server(this, root));
    return this.servers.at(-1);
  }

  command(...args) {
    switches.bucket = this.bucket;
    return archiveCommand([...args, '--archive', 'bucket']);
  }

  async end() {
    for (const server of this.servers) server.crash();
    await host.sleep(1_000);
  }
}

/** The result of `work`, and the seconds that it has taken. */
export async function timed(work) {
  const began = host.elapsed;
  const result = await work().catch((error) => error);
  return [result, Math.floor((host.elapsed - began) / 1_000)];
}
