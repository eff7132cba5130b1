// The handlers of a `SnowglobeObject`, which are slow and fail, and the calls that they are still owed.

import { sleep } from '../../cloudflare/simulated-object.mjs';
import { host } from '../host.mjs';
import { CHANGE_LOG } from './template.mjs';

/** An effect outside the object. */
async function sideEffect(world, instance) {
  await instance.outputGate();
  if (world.isCalm) return;
  if (world.has.slowHandlers && world.chance(0.3)) await sleep(world.random.pick([1, 300, 9_000, 40_000]));
  if (world.chance(world.config.handlerFailures)) throw new Error('the handler fails');
}

export class StreamHandler {
  #world;
  /** The writes that it has seen as a new image, and those that it has seen replaced. */
  #written = new Set();
  #replaced = new Set();
  /** By item, the objects that have delivered its changes, in order. */
  #sources = new Map();

  constructor(world) {
    this.#world = world;
  }

  async handle(event, instance) {
    const world = this.#world;
    // The call order workload has other keys, and reads its stream itself.
    if (world.has.callOrder) return;
    await sideEffect(world, instance);
    if (world.has.writingHandler) await this.#write(instance);
    world.detail(`onStream() in ${instance.object.id}: ${event.Records.length} records`);
    world.onStream(event);
    for (const record of event.Records) this.#note(record, instance.object);
  }

  async #write(instance) {
    const world = this.#world;
    try {
      await instance.host.instance.doc.put({ TableName: CHANGE_LOG, Item: { id: `c${world.random.below(8)}` } });
    } catch (error) {
      if (!world.isDisturbed) world.report(`a write of onStream() failed with ${error.name}: ${error.message}`, error);
      throw error;
    }
    await instance.outputGate();
  }

  #note({ eventSourceARN, userIdentity, dynamodb: { Keys, OldImage, NewImage } }, object) {
    const item = `${Keys.id.S} of ${eventSourceARN}`;
    this.#written.add(`${item} ${NewImage?.label.S}`);
    this.#replaced.add(`${item} ${OldImage?.label.S}`);
    if (userIdentity && !(OldImage.expires?.N * 1000 <= host.now)) this.#world.report(`${item} has expired early`);
    const sources = this.#sources.get(item) ?? [];
    if (sources.at(-1) === object) return;
    if (sources.includes(object)) this.#world.report(`${object.id} delivers ${item} after ${sources.at(-1).id} has begun`);
    this.#sources.set(item, [...sources, object]);
  }

  /** An acknowledged write that it has not seen, or an expiry that is still to come. */
  get owed() {
    for (const table of this.#world.tables) {
      const stream = table.streamWindows.find(({ until }) => until === Number.POSITIVE_INFINITY);
      const ttl = table.settings.ttl.versions.at(-1);
      const isExpiring = ttl.label === 'on' && ttl.isAcknowledged;
      for (const { versions } of stream ? table.items.values() : []) {
        for (const { id, label, item, start, isAcknowledged } of versions) {
          if (item === undefined || !isAcknowledged || start < stream.from) continue;
          const write = `${id} of ${stream.arn} ${label}`;
          if (!this.#written.has(write)) return `onStream() for ${write}`;
          if (isExpiring && item.expires && !this.#replaced.has(write)) return `the expiry of ${write}`;
        }
      }
    }
    return undefined;
  }
}

/** `setAlarm()` and `onAlarm()` of one object. */
export class ApplicationAlarm {
  #world;
  #object;
  /** The times that the alarm may have. The last call of `setAlarm()` is pending until its alarm is handled. */
  #state = { times: [], isPending: false, isAcknowledged: false };

  constructor(world, object) {
    this.#world = world;
    this.#object = object;
  }

  async set(instance) {
    const waitMs = this.#world.random.pick([null, 0, 3_000, 20_000, 600_000]);
    const times = waitMs === null ? [] : [host.now + waitMs];
    const state = { times: [...this.#state.times, ...times], isPending: waitMs !== null, isAcknowledged: false };
    this.#state = state;
    this.#world.detail(`setAlarm() in ${waitMs} ms`);
    await instance.host.alarm.setApplicationTime(times[0] ?? null);
    await instance.outputGate();
    Object.assign(state, { times, isAcknowledged: true });
  }

  async handle(instance) {
    const [world, state] = [this.#world, this.#state];
    world.detail('onAlarm()');
    if (!state.times.some((time) => time <= host.now)) world.report(`onAlarm() ran at ${host.now}, for [${state.times}]`);
    await sideEffect(world, instance);
    if (!world.isCalm && world.chance(0.3)) await this.set(instance);
    state.isPending = false;
  }

  /** After `destroy()`, only a run that has begun may still call the handler. */
  waive() {
    this.#state.isPending = false;
  }

  get owed() {
    return this.#state.isAcknowledged && this.#state.isPending ? 'onAlarm()' : undefined;
  }

  check() {
    const { disk, instance, retriedAt } = this.#object;
    const [time] = this.#state.times;
    if (this.owed === undefined || time <= host.now || instance?.firing !== undefined) return;
    // A run that is retried first sets the alarm a minute ahead, in case it crashes again.
    if (!(disk.alarm?.time <= Math.max(time, retriedAt + 60_000)))
      this.#world.report("no alarm is stored for the application's");
  }
}
