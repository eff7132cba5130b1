// A Durable Object namespace of simulated objects, with RPC between them.

import { load } from '../support/compiled.mjs';
import { never, running, SimulatedObject, sleep, time } from './simulated-object.mjs';

const { connect } = await load('cloudflare/cloudflare.js');

export const ROOT_NAME = 'shop';
const idOf = (name) => ({ toString: () => name });

export class SimulatedNamespace {
  objects = [];
  /** Called for each RPC with the operation and the callee. It returns undefined, `'lose request'`, `'lose response'` or `'hang'`. */
  fault = () => undefined;
  /** Called before each storage operation, with its name and the object. See `SimulatedObject.fault`. */
  storageFault = () => undefined;

  /** `members` is read for each new instance. Its `onStream` also gets the host. */
  constructor(members) {
    this.members = members;
    this.root = this.object(ROOT_NAME);
    this.db = connect(this, ROOT_NAME);
    this.doc = this.db.documentClient();
  }

  idFromName = idOf;
  idFromString = idOf;

  object(name) {
    const known = this.objects.find(({ id }) => `${id}` === name);
    if (known !== undefined) return known;
    const application = (instance) => {
      const { onStream, splitBytes, ...members } = this.members;
      const spread = splitBytes && { binding: 'SHOP', splitBytes };
      return { env: { SHOP: this }, spread, ...members, onStream: onStream && ((event) => onStream(event, instance)) };
    };
    const object = new SimulatedObject(application, { id: idOf(name), group: this.objects });
    object.fault = (operation) => this.storageFault(operation, object);
    return object;
  }

  get(id) {
    const snowglobe = async (frame, hint) => {
      const caller = running.getStore();
      const call = () => this.#deliver(this.object(`${id}`), frame.slice(), hint);
      if (caller === undefined) return call();
      await caller.outputGate();
      return caller.busy(call).finally(() => caller.isAlive || never());
    };
    return { snowglobe };
  }

  async #deliver(object, frame, hint) {
    const fault = this.fault(String.fromCharCode(...frame.subarray(2, 2 + frame[1])).split(' ')[0], object);
    if (fault === 'hang') return never();
    await sleep(1);
    if (fault === 'lose request') throw new Error('Network connection lost');
    const response = await callUntilReset(object, (host) => host.execute(frame, hint));
    if (fault === 'lose response') throw new Error('Network connection lost');
    return response;
  }

  /** Lets time pass until a promise settles. */
  async wait(promise) {
    let isSettled = false;
    const settle = () => (isSettled = true);
    promise.then(settle, settle);
    for (const start = time.now; !isSettled; await this.root.advance(time.now - start < 1_000 ? 5 : 50)) {
      if (time.now - start > 600_000) throw new Error('no response');
    }
    return promise;
  }

  /** Runs `work` with the host of an object. */
  inside(object, work) {
    return this.wait(callUntilReset(object, work));
  }

  /** The objects that store anything. */
  get stored() {
    return this.objects.filter(({ disk }) => disk.values.size > 0);
  }

  /** Starts new instances of all objects, as a deployment does. */
  async deploy(changes) {
    Object.assign(this.members, changes);
    for (const object of this.objects) object.reset();
    await this.root.settle();
  }
}

function callUntilReset(object, work) {
  return new Promise((resolve, reject) => {
    const called = object.call(work);
    const { instance } = object;
    const fail = () => reject(new Error('The Durable Object was reset'));
    if (!instance.isAlive) fail();
    instance.onReset.add(fail);
    called.then(resolve, reject).finally(() => instance.onReset.delete(fail));
  });
}
