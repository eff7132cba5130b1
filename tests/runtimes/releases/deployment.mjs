// The deployment of the model of releases in workerd. The objects share the test's isolate, and a reset starts the code of another release.

import './clock.mjs';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { templateOf } from '../../js/releases/application.mjs';
import { ObjectDeployment, SETTLE_MS } from '../../js/releases/object-deployment.mjs';
import { aroundAlarm, getHostAlarm, setHostAlarm } from '../workerd/host-alarm.mjs';
import { advanceTo, realNow } from './clock.mjs';

const EVICTION = 'evicted by the test';
const ALARMS_MAX = 100;

const pause = () => scheduler.wait(1);

/** The `template` and `options` of the object whose turn it is. */
let deployed;

export class Tenant extends SnowglobeObject {
  #alarms = 0;
  #isInAlarm = false;

  static get template() {
    return deployed.template;
  }

  options() {
    return deployed.options;
  }

  constructor(ctx, env) {
    super(ctx, env);
    aroundAlarm(this, (run) => {
      this.#alarms += 1;
      this.#isInAlarm = true;
      return run().finally(() => (this.#isInAlarm = false));
    });
  }

  /** Advances the date to each alarm up to `end`, and has workerd fire it. */
  async runAlarms(end) {
    const { storage } = this.ctx;
    for (let count = 0; count < ALARMS_MAX; count += 1) {
      const time = await getHostAlarm(storage);
      if (time === null || time > end) return;
      advanceTo(time);
      const before = this.#alarms;
      await setHostAlarm(storage, realNow());
      // The database may replace the alarm before it fires.
      do await pause();
      while (this.#isInAlarm || (this.#alarms === before && !((await getHostAlarm(storage)) > realNow() + SETTLE_MS)));
    }
    throw new Error('an endless chain of alarms');
  }

  async evict() {
    await this.ctx.storage.sync();
    this.ctx.abort(EVICTION);
  }

  storedAlarm() {
    return getHostAlarm(this.ctx.storage);
  }
}

export class WorkerdObjects extends ObjectDeployment {
  setClock = advanceTo;
  #namespace;
  #alarms = new Map();
  #running;

  /** `prefix` separates its objects from those of other runs. */
  constructor(namespace, prefix) {
    super();
    this.#namespace = { idFromName: (name) => namespace.idFromName(prefix + name), get: (...args) => namespace.get(...args) };
  }

  connect(turn) {
    deployed = { template: templateOf(turn.release), options: this.optionsOf(turn, pause) };
    this.#running = this.#namespace.get(this.#namespace.idFromName(turn.name));
    return connect(this.#namespace, turn.name);
  }

  alarmOf(name) {
    return this.#alarms.get(name) ?? undefined;
  }

  settle() {
    return this.#running.runAlarms(Date.now() + SETTLE_MS);
  }

  async end({ name }) {
    const stub = this.#running;
    if (stub === undefined) return;
    this.#running = undefined;
    this.#alarms.set(name, await stub.storedAlarm());
    await stub.evict().catch((error) => {
      if (!error.message.includes(EVICTION)) throw error;
    });
  }
}
