// Servers with one ID, each in a directory on a simulated machine.

import { Machine } from '../../../../support/fake-machine.mjs';
import { Volume } from '../../../../support/fake-volume.mjs';
import { ID_TABLE } from '../../../../support/storage.mjs';
import { load } from '../../../support/compiled.mjs';
import { TENANT } from '../world.mjs';

const { Snowglobe } = await load('entries/node.js');
const { Folder } = await load('hosts/directory/folder.js');

class Server {
  db;
  #volume = new Volume();
  #machine = new Machine(this.#volume, { name: 'a', wait() {} });
  #process;
  #root;

  constructor(world, days, root, files) {
    this.#root = root;
    this.world = world;
    this.days = days;
    if (files) this.#volume.restore(new Map(files.map(([path, value]) => [root + path, value])));
  }

  /** Starts a process, and returns its options. */
  async #spawn(more) {
    this.#process?.kill();
    const process = this.#machine.spawn();
    this.#process = process;
    const bucket = this.world.bucket.adapter(() => process.isAlive || Promise.reject(new Error('the process is gone')));
    const archive = { storage: bucket, days: this.world.daysOf(this), ...more };
    return { name: TENANT, storage: await Folder.open(this.#root, true, process), archive, encryptionKey: this.world.keys };
  }

  async #close() {
    await this.db?.close();
    this.db = undefined;
  }

  /** Also restarts it. With `false`, it has no archive. */
  async start(archive) {
    await this.#close();
    const options = { ...(await this.#spawn(archive)), ...(archive === false && { archive }) };
    this.db = await Snowglobe.open({ ...options, template: ID_TABLE });
  }

  /** As `snowglobe restore` does. */
  async restoreOnly(point) {
    const { archive, ...options } = await this.#spawn();
    await (await Snowglobe.restore({ archive, ...point }, options)).close();
  }

  /** `snowglobe restore` does not archive its target, and a program may. */
  async restore(point) {
    await this.#close();
    const { archive, ...options } = await this.#spawn();
    this.db = await Snowglobe.restore({ archive, ...point }, this.world.chance(0.5) ? options : { ...options, archive });
    await this.start();
  }

  crash() {
    this.#process.kill();
    void this.db?.session.persistence.abandon(new Error('crashed')).catch(() => {});
  }

  async recover() {
    if (this.#process.isAlive || this.db === undefined) return;
    await this.db.close().catch(() => {});
    this.db = undefined;
    await this.start();
  }

  lose() {
    this.crash();
    void this.db?.close().catch(() => {});
  }

  async destroy() {
    await this.#close();
    await Snowglobe.delete(await this.#spawn());
  }

  snapshot() {
    const files = this.#volume.copy(this.#root);
    files.delete(`${this.#root}/LOCK`);
    return [...files].map(([path, value]) => [path.slice(this.#root.length), value]);
  }
}

export default class Directory {
  static seeds = 4;
  static regressionSeeds = [187715, 187808, 187826, 151010, 630481];
  id = TENANT;
  sitesMax = 2;
  isDirectory = true;
  #servers = 0;

  constructor(world) {
    this.world = world;
  }

  server(days, files) {
    return new Server(this.world, days, `/data-${this.#servers++}`, files);
  }
}
