// A Durable Object namespace of simulated objects, with RPC between them.

import { never } from './simulated-instance.mjs';
import { currentBuild, running, setTimer } from './simulated-isolate.mjs';
import { LIMIT_ERRORS, LIMITS } from './simulated-limits.mjs';
import { FIRST_DEPTH, SimulatedObject } from './simulated-object.mjs';

export const ROOT_NAME = 'shop';
const idOf = (name) => ({ toString: () => name });
let isolates = 0;

export class SimulatedNamespace {
  objects = [];
  /** Those of all its objects. */
  limits = { ...LIMITS };
  /** The build of the objects that are created from now on. */
  build = currentBuild;
  /**
   * Called for each RPC with the operation, the callee, and the calling object if there is one. It returns undefined, `'lose request'`,
   * `'lose response'`, `'hang'`, `'overloaded'`, or `'late request'`: the call fails, and arrives {@link lateMs} afterwards.
   */
  fault = () => undefined;
  /** The time that a request travels. It gets the same arguments. */
  latencyMs = () => 1;
  lateMs = () => 1_000;
  /** The retries of a stub without the option `retry`: 4 on Cloudflare, and none in local workerd. Earlier releases do not set that option. */
  defaultRetries = 0;
  /** The runtime's wait before it retries an RPC, which is random up to this default. */
  backoffMs = (retries) => 500 * 2 ** retries;
  /** Called before each storage operation, with its name and the object. See `SimulatedObject.fault`. */
  storageFault = () => undefined;

  /** `members` is read for each new instance. Its `onStream` also gets the host. `setUp` gets each new object. */
  constructor(members, setUp = () => {}) {
    this.setUp = setUp;
    this.members = members;
    this.root = this.object(ROOT_NAME);
    this.db = this.connect(this.build, { trustFetch: true });
    this.doc = this.db.documentClient();
  }

  idFromName = idOf;
  idFromString = idOf;

  /** Connects from a new isolate, which has no map of the shards: the package caches those by the text of the root's id. */
  connect(build = this.build, connectionOptions = undefined) {
    const isolate = ++isolates;
    const binding = {
      idFromName: (name) => ({ name, toString: () => `${name} in isolate ${isolate}` }),
      get: ({ name }, options) => this.get(this.idFromName(name), options),
    };
    return build.connect(binding, ROOT_NAME, connectionOptions);
  }

  object(name) {
    const known = this.objects.find(({ id }) => `${id}` === name);
    if (known !== undefined) return known;
    const application = (instance) => {
      const { onStream, splitBytes, ...members } = this.members;
      const spread = splitBytes && { binding: 'SHOP', splitBytes };
      return { env: { SHOP: this }, spread, ...members, onStream: onStream && ((event) => onStream(event, instance)) };
    };
    const { objects: group, build, limits } = this;
    const object = new SimulatedObject(application, { id: idOf(name), group, build, limits });
    object.fault = (operation) => this.storageFault(operation, object);
    this.setUp(object);
    return object;
  }

  /** Only the calls of one stub arrive in order. */
  get(id, options) {
    const stub = { inTransit: [], maxRetries: options?.retry?.maxRetries ?? this.defaultRetries };
    const snowglobe = async (frame, hint) => {
      const caller = running.getStore();
      const depth = (caller?.depth ?? FIRST_DEPTH) + 1;
      const call = () => this.#withRetries(stub, caller?.object, this.object(`${id}`), depth, frame.slice(), hint);
      if (caller === undefined) return call();
      await caller.outputGate();
      return caller.busy(call).finally(() => caller.isAlive || never());
    };
    return { snowglobe };
  }

  /**
   * The runtime retries a call whose connection was lost ("Automatic retries"). The object rejects the retry of one that it has received, and
   * the caller then gets the first error. Any other error of a retry replaces that one (workerd, `actor-call-retry.c++`).
   */
  async #withRetries({ inTransit, maxRetries }, ...call) {
    const rpc = { inTransit, isReceived: false, isDuplicate: false };
    for (let retries = 0; ; retries += 1) {
      try {
        return await this.#deliver(rpc, ...call);
      } catch (error) {
        if (!error.retryable || rpc.isDuplicate || retries === maxRetries) throw error;
      }
      await new Promise((resolve) => setTimer(resolve, this.backoffMs(retries)));
    }
  }

  async #deliver(rpc, caller, callee, depth, frame, hint) {
    const { inTransit } = rpc;
    const call = [String.fromCharCode(...frame.subarray(2, 2 + frame[1])).split(' ')[0], callee, caller];
    const fault = depth > this.limits.depth ? 'too deep' : this.fault(...call);
    if (fault === 'hang') return never();
    // Unlike a timer, a request in flight outlives its sender.
    await new Promise((resolve) => {
      inTransit.push(resolve);
      setTimer(() => inTransit.shift()(), this.latencyMs(...call));
    });
    if (fault === 'too deep') {
      caller.exceeded.push('depth');
      throw new Error(LIMIT_ERRORS.depth);
    }
    if (fault === 'overloaded') throw Object.assign(new Error('Durable Object is overloaded.'), { overloaded: true });
    const execute = (host, instance) => {
      instance.requestBytes += frame.length;
      return host.execute(frame, hint).finally(() => (instance.requestBytes -= frame.length));
    };
    const lost = () => Object.assign(new Error('Network connection lost'), { retryable: true });
    const arrive = () => {
      rpc.isDuplicate = rpc.isReceived;
      rpc.isReceived = true;
      return rpc.isDuplicate ? Promise.reject(lost()) : callee.callUntilReset(execute, depth);
    };
    if (fault === undefined) return arrive();
    if (fault === 'lose response') await arrive();
    if (fault === 'late request') setTimer(() => arrive().catch(() => {}), this.lateMs());
    throw lost();
  }

  /** Lets time pass until a promise settles. */
  wait(promise) {
    return this.root.wait(promise, 600_000);
  }

  /** Runs `work` with the host of an object. */
  inside(object, work) {
    return this.wait(object.callUntilReset(work));
  }

  /** The objects that store anything. */
  get stored() {
    return this.objects.filter(({ disk }) => disk.values.size > 0);
  }

  /** The limits that its objects have exceeded. */
  get exceeded() {
    return this.objects.flatMap(({ exceeded }) => exceeded);
  }

  /** Starts new instances of all objects, as a deployment does. */
  async deploy(changes) {
    Object.assign(this.members, changes);
    for (const object of this.objects) object.reset();
    await this.root.settle();
  }
}
