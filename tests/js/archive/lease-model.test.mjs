// Disposable servers start, write, stop and crash at random, on new and on used directories. `SEEDS=N` runs more seeds.

import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { host } from '../model/host.mjs';
import { switches } from '../model/patches.mjs';
import { generator } from '../support/random.mjs';
import { CANARIES, Site } from './lease-support.mjs';

const SEEDS = Number(process.env.SEEDS ?? scaled(6, 200));
const STEPS = 25;

mock.method(console, 'warn', () => {});

class World {
  site = new Site();
  /** The items that the archive has acknowledged. */
  archived = [0];
  starts = new Map();
  failures = [];
  #writes = 0;

  constructor(seed) {
    this.random = generator(Math.imul(seed + 1, 0x9e3779b1));
  }

  get serving() {
    return this.site.servers.filter(({ db }) => db !== undefined);
  }

  /** It does not wait for the result. */
  start(server) {
    server.link = this.random.pick([0, 20, 100]);
    const check = async () => {
      assert.equal(this.serving.length, 1, 'two servers serve');
      const ids = await server.ids();
      const missing = this.archived.filter((id) => !ids.includes(id));
      assert.deepEqual(missing, [], 'archived items are missing');
    };
    const rejected = ({ reason, message }) => {
      if (server.isKilled) return;
      assert.ok(reason === 'busy' || /is outdated/.test(message), message);
    };
    server.isKilled = false;
    const started = server.start().then(check, rejected);
    this.starts.set(
      server,
      started.catch((error) => this.failures.push(error)).finally(() => this.starts.delete(server)),
    );
  }

  async write(server) {
    await server.put(++this.#writes);
    await server.db.flushArchive();
    this.archived.push(this.#writes);
  }

  async step() {
    const { random, site, starts } = this;
    const [server] = this.serving.filter((one) => !starts.has(one));
    const stopped = site.servers.slice(1).filter((one) => one.db === undefined && !starts.has(one));
    const actions = {
      start: () => starts.size < 2 && this.start(site.server()),
      restart: () => stopped.length > 0 && this.start(random.pick(stopped)),
      write: () => server && this.write(server),
      stop: () => server && this.write(server).then(() => server.stop()),
      crash: () => server?.crash(),
      killStart() {
        const victim = random.pick([...starts.keys()].filter(({ db }) => db === undefined));
        if (victim) Object.assign(victim, { isKilled: true }).crash();
      },
    };
    await actions[random.pick(['start', 'start', 'restart', 'restart', 'write', 'stop', 'stop', 'crash', 'killStart'])]();
    await host.sleep(random.pick([0, 300, 3_000, 12_000, 35_000]));
  }

  async play() {
    const { random, site } = this;
    site.isProtected = random.below(2) === 0;
    await site.create();
    site.losesResponse = (method, key) => method === 'create' && key.includes('/lease/') && random.below(10) === 0;
    for (let step = 0; step < STEPS && this.failures.length === 0; step += 1) await this.step();
    await Promise.all(this.starts.values());
    if (this.failures.length > 0) throw this.failures[0];
    for (const server of this.serving) await this.write(server).then(() => server.crash());
    const last = site.server();
    this.start(last);
    await this.starts.get(last);
    if (this.failures.length > 0) throw this.failures[0];
    assert.deepEqual((await last.db.status()).problems, []);
  }
}

function run(seed, canary) {
  host.reset(seed);
  switches.canary = canary;
  const world = new World(seed);
  const deadline = host.sleep(3_600_000).then(() => assert.fail(`seed ${seed} hangs`));
  return host.until(Promise.race([world.play(), deadline]).finally(() => world.site.end()));
}

for (let seed = 0; seed < SEEDS; seed += 1) test(`seed ${seed}: one server at a time has all archived writes`, () => run(seed));

for (const canary of Object.keys(CANARIES)) {
  test(`canary: ${canary}`, () =>
    assert.rejects(async () => {
      for (let seed = 0; seed < 30; seed += 1) await run(seed, canary);
    }, /two servers serve|archived items are missing/));
}
