// The key-value store of a history, which is in another object. In each round, the history's object and a Worker race on up to three new keys.
// A script is a list of steps, awaited or not: calls, pauses, critical sections with their own scripts, and a reset of the caller.

import { restart } from './objects.mjs';
import { randomOf } from './random.mjs';
import { rounds, StoreCaller } from './store-caller.mjs';
import { checkRound } from './store-oracle.mjs';

const MIXES = [
  'get get set set create delete take increment increment increment update update update update list scan',
  'increment increment increment increment increment increment update set take',
  'update update update update get set list',
  'transaction transaction transaction update increment set take get',
].map((methods) => methods.split(' '));

const MODES = {
  update: ['sync', 'sync', 'sync', 'sync', 'sync', 'async', 'nested', 'throw'],
  increment: ['plain', 'ttl'],
  transaction: ['update', 'update', 'blind', 'read', 'throw'],
};

/** A number counts microtasks. The store's turn ends after 256. */
const PAUSES = [1, 5, 250, 300, 'local', 'local', 'remote', 'remote'];

export class StoreRounds {
  /** The states of `checkRound()`, once for each round that has reached them. */
  reached = [];
  /** Whether the store uses real timers, because the history awaits none of its own. */
  hasTimers = false;
  #number = 0;
  #ids = 0;
  #group;
  #methods;
  /** Undefined between rounds. */
  #keys;

  /** It has its own generator, so that the store changes no other choice of a seed. */
  constructor(env, name, seed) {
    Object.assign(this, { env, name, random: randomOf(~seed), worker: new StoreCaller(env, name) });
  }

  /** The lines that describe an unfinished round. */
  get log() {
    if (this.#keys === undefined) return [];
    const { calls, hasFailed, isReordered } = rounds.get(this.name);
    return [{ hasFailed, isReordered }, ...calls].map((line) => `    ${JSON.stringify(line)}`);
  }

  #begin() {
    const { random } = this;
    this.#group = `${++this.#number}/`;
    this.#methods = random.pick(...MIXES);
    this.#keys = [...random.pick('a', 'a', 'ab', 'abc')].map((key) => this.#group + key);
  }

  #call(isAwaited, methods = this.#methods) {
    const { random } = this;
    if (random.chance(0.04)) return { method: 'close', isAwaited: isAwaited !== false && random.chance(0.7) };
    const method = random.pick(...methods);
    const key = method === 'list' || method === 'scan' ? this.#group : random.pick(...this.#keys);
    const mode = MODES[method] && random.pick(...MODES[method]);
    const keys = method === 'transaction' ? this.#keys.filter((other) => other === key || random.chance(0.7)) : undefined;
    return { method, key, keys, mode, id: ++this.#ids, isAwaited: isAwaited ?? random.chance(0.2) };
  }

  #several(limit, create) {
    return Array.from({ length: 1 + this.random.below(limit) }, create);
  }

  /** A script without sections, which the Worker can run too. */
  #calls() {
    const { random } = this;
    return this.#several(5, () => (random.chance(0.25) ? { pause: random.pick(...PAUSES), isAwaited: true } : this.#call()));
  }

  #script(depth) {
    const { random } = this;
    const section = () => ({
      section: random.pick('block', 'transaction'),
      script: this.#script(depth + 1),
      isAwaited: depth > 0 || random.chance(0.8),
    });
    return this.#several(depth === 0 ? 3 : 2, () => [
      ...this.#calls(),
      ...(random.chance(0.15) ? [{ pause: 'storage', isAwaited: random.chance(0.5) }] : []),
      ...(random.chance([0.7, 0.2, 0][depth]) ? [section()] : []),
    ]).flat();
  }

  /** Begins a round, and returns requests that only use the store. With `isReset`, one of them resets their object. */
  requests(isReset) {
    const { random } = this;
    this.#begin();
    const scripts = this.#several(2, () => this.#script(0));
    if (isReset) {
      const script = random.pick(scripts[0], ...scripts[0].flatMap(({ script }) => (script ? [script] : [])));
      const inFlight = random.chance(0.5) ? [this.#call(false, ['transaction']), { pause: 'remote', isAwaited: true }] : [];
      script.splice(1 + random.below(script.length), 0, ...inFlight, { isReset, isAwaited: true });
    }
    return scripts.map((script, lane) => ({ lane, within: 'method', operations: [['store', script]] }));
  }

  /** Begins a round in some steps of a history, and adds calls before and among the operations of their requests. */
  addTo(requests) {
    const { random } = this;
    if (random.chance(0.5)) return;
    this.#begin();
    for (const request of requests.filter(({ within }) => within !== 'client')) {
      request.earlierCalls = this.#several(3, () => this.#call(false));
      request.operations.splice(random.below(request.operations.length + 1), 0, ['store', this.#calls()]);
    }
  }

  async destroy() {
    if (this.#number > 0) await this.env.STORE.getByName(this.name).destroy();
    rounds.delete(this.name);
  }

  /** Calls `send`, which sends the requests of a step, and checks the round if one has begun. */
  async during(send) {
    const { random, worker } = this;
    const keys = this.#keys;
    if (keys === undefined) return send();
    const round = { keys, calls: [], arrivals: new Map(), isReordered: false, hasFailed: false, hasTimers: this.hasTimers };
    const when = random.pick('before', 'executed', 'stored');
    if (random.chance(0.1)) round.reset = { rpcs: 1 + random.below(10), when };
    else if (random.chance(0.2)) round.reset = { rpcs: 1, when, operation: 'TransactWriteItems' };
    rounds.set(this.name, round);
    await Promise.all([send(), worker.perform(random.chance(0.3) ? this.#calls() : [])]);
    await worker.settle();
    round.reset = undefined;
    if (round.hasFailed) await restart(this.env.STORE, this.name);
    await worker.perform([{ method: 'list', key: this.#group, isAwaited: true }]);
    this.reached.push(...checkRound(round));
    this.#keys = undefined;
  }
}
