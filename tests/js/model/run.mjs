// Runs one seed.

import { Administrator } from './administrator.mjs';
import { audit } from './audit.mjs';
import { Damage } from './damage.mjs';
import { beginDigest, endDigest } from './digest.mjs';
import { host } from './host.mjs';
import { HotRows } from './hot-rows.mjs';
import { checkLastingFault } from './lasting-faults.mjs';
import { observe } from './observers.mjs';
import { CallOrder } from './order/workload.mjs';
import { checkOverlappingFaults } from './overlapping-faults.mjs';
import { switches } from './patches.mjs';
import { watchRealWork } from './real-work.mjs';
import { tick } from './register.mjs';
import { Restores } from './restores.mjs';
import { checkRollbacks } from './rollbacks.mjs';
import { createTables } from './schema.mjs';
import { reopen, STEPS } from './steps.mjs';
import { checkErasure } from './unattended/erasure.mjs';
import { checkPause } from './unattended/pause.mjs';
import { Quota } from './unattended/quota.mjs';
import { burst, UNATTENDED_STEPS } from './unattended/steps.mjs';
import { Upgrades } from './upgrades.mjs';
import { World } from './world.mjs';

const STEP_COUNT = 40;
const SCENARIO_STEP_COUNT = 15;
/** A request that takes longer than this hangs. */
const TIMEOUT_MS = 10 * 60_000;

/** The world of the seed that is running. */
let current;

/** Adds checks to all sessions. */
export async function observeSessions({ Snowglobe }) {
  const db = await Snowglobe.open({ storage: 'memory' });
  const prototype = Object.getPrototypeOf(db.session);
  await db.close();
  countOvertaking(prototype);
  rejectFreedRegisters(prototype);
}

/**
 * Counts the requests that an engine completes before an earlier one although it simulates no latency. A region that stalls as a whole never
 * does that. The order of the responses would not show it, because they also wait for commits and ownership checks.
 */
function countOvertaking(prototype) {
  const { complete } = prototype;
  prototype.complete = function () {
    if (current.has.callOrder && [...this.waiting.keys()].indexOf(this.ticket) > 0) current.count('overtaking requests');
    complete.call(this);
  };
}

/** Freed memory holds whatever other engines have left there, so a run that reads it cannot be repeated. */
function rejectFreedRegisters(prototype) {
  const { register } = prototype;
  prototype.register = function (word) {
    if (this.engine.__wbg_ptr === 0) current.report(`register ${word} of a freed engine was read`, new Error('read here'));
    return register.call(this, word);
  };
}

/** Returns `{ failure, config, trace, coverage, digest }`. `failure` is undefined if all checks held. */
export async function runSeed(Deployment, seed, { forced, canary, linesMax }) {
  host.reset(seed);
  switches.digests.clear();
  beginDigest();
  const world = new World(Deployment, seed, forced);
  current = world;
  host.use(world.deployment.scheduler);
  Object.assign(switches, {
    canary,
    readFaults: undefined,
    writeFaults: undefined,
    journalDivisor: world.config.journalDivisor,
    segmentBytes: world.has.smallSegments ? 32 * 1024 : undefined,
  });
  const restore = intercept(world);
  let isDone = false;
  (world.has.callOrder ? new CallOrder(world).play() : play(world))
    .catch((error) => world.report(error.message, error))
    .finally(() => {
      isDone = true;
    });
  void watch(world);
  await host
    .run(() => isDone || world.failure !== undefined || world.trace.length > linesMax)
    .catch((error) => world.report(`a timer threw: ${error.message}`, error));
  const { failure, config, coverage } = world;
  const trace = world.trace.slice(0, failure?.traced);
  const digest = endDigest(trace);
  // Lets the databases close, so that their memory is free for the next seed.
  world.stop();
  await host.until(host.sleep(10_000)).catch(() => {});
  await world.deployment.stop();
  restore();
  return { failure, config, trace, coverage, digest };
}

async function play(world) {
  const { has, random } = world;
  if (has.damage) return new Damage(world).play();
  if (has.onlyRollbacks) return checkRollbacks(world);
  if (has.budgets) return world.deployment.playBudgets();
  const hotRows = has.hotRows && new HotRows(world);
  const creator = await begin(world);
  if (hotRows) {
    await hotRows.prepare(creator);
    await takeSteps(world, SCENARIO_STEP_COUNT, hotRows.steps);
  } else if (has.quotas) {
    const quota = new Quota(world);
    await takeSteps(world, random.below(6));
    await quota.impose();
    await takeSteps(world, SCENARIO_STEP_COUNT, { ...UNATTENDED_STEPS, ...quota.steps });
    await quota.lift();
  } else if (world.config.scenario) await takeSteps(world, SCENARIO_STEP_COUNT, UNATTENDED_STEPS);
  else await takeSteps(world, STEP_COUNT);
  if (has.bursts) await burst(world);
  // What the last audit has seen must also be there after a crash.
  world.log('audit');
  const audited = await audit(world);
  if (has.longSleeps) {
    await checkErasure(world, audited);
    await checkPause(world);
    // Until now, subscriptions could add to them.
    for (const table of world.tables) table.records.clear();
  }
  if (has.overlappingFaults) await checkOverlappingFaults(world);
  if (has.lastingFaults) await checkLastingFault(world);
  world.crashAll();
  world.log('audit');
  const instance = await audit(world);
  // The deployment may destroy the database, and audit its successor.
  world.restores = undefined;
  await world.deployment.finish(instance);
}

async function takeSteps(world, stepCount, moreSteps) {
  const { has, random } = world;
  let steps = Object.entries({ ...STEPS, ...world.deployment.steps, ...moreSteps }).filter(
    ([, { needs }]) => needs === undefined || has[needs],
  );
  for (let count = 0; count < stepCount; count += 1) {
    world.isCalm = false;
    while (!world.instances.some(({ isReady }) => isReady)) await replaceInstance(world);
    const [name, step] = random.pick(steps.flatMap((entry) => Array(entry[1].weight).fill(entry)));
    if (step.once) steps = steps.filter(([other]) => other !== name);
    world.log(name);
    await step.run(world, world.pickInstance());
    await host.sleep(random.next() * random.pick([0, 10, 60, 400]));
  }
}

/** Opens another instance if there is room for one. Otherwise waits for one to resume, and at last crashes one. */
async function replaceInstance(world) {
  if (world.instances.length === 0) return reopen(world);
  if (world.instances.length < world.deployment.maxInstances) await world.open();
  else if (world.chance(0.05)) world.crash(world.instances[0]);
  await host.sleep(1_000);
}

/** The first opening may crash, or race with another one. Returns the instance that has created the tables. */
async function begin(world) {
  const { has } = world;
  world.isAlwaysEncrypted = has.encryption && world.chance(0.7);
  if (world.isAlwaysEncrypted) world.keys = [world.newKey()];
  if (has.crashes && world.chance(0.2)) {
    world.callsUntilCrash = world.random.below(12);
    await world.open();
    world.callsUntilCrash = Number.POSITIVE_INFINITY;
  }
  if (world.deployment.maxInstances > 1 && world.instances.length === 0 && world.chance(0.5))
    await Promise.all([world.open(), world.open()]);
  if (world.instances.length === 0) await world.open();
  const instance = world.pickInstance();
  await createTables(world, instance);
  await world.ledger.create(instance);
  if (has.restores) world.restores = new Restores(world);
  await world.restores?.prepare(instance);
  if (has.tableChanges) world.administrator = new Administrator(world, world.table('Drafts'));
  if (instance.regions) await instance.must('replicated', () => instance.regions.replicated());
  // A replica is created asynchronously.
  await host.sleep(1_000);
  if (has.observers) observe(world, instance);
  await instance.must('flush', () =>
    Promise.all([...instance.databases.values()].map((db) => world.deployment.flush(db, instance))),
  );
  world.noteStored(tick());
  if (has.upgrades) world.upgrades = new Upgrades(world);
  return instance;
}

async function watch(world) {
  // A full store is merged in small pieces, by thousands of calls in sequence, and writes wait for that. With stalls, each takes about 0.4 seconds.
  // With small segments, the compaction of a shared store takes hundreds of checkpoints.
  const { stalls, quotas, smallSegments } = world.has;
  const timeoutMs = (stalls && smallSegments ? 20 : stalls && quotas ? 3 : 1) * TIMEOUT_MS;
  while (!world.isStopped) {
    // A run may last for a year.
    await host.sleep(Math.max(60_000, host.elapsed / 100));
    for (const instance of world.instances) {
      const what = instance.overdue(timeoutMs);
      if (what !== undefined) world.report(`${what} has had no response for ten minutes`);
    }
  }
}

/** Sends the package's log to the trace, and fails this seed for an unhandled error or for real I/O. Returns what undoes that. */
export function intercept(world) {
  const { warn, error } = console;
  console.warn = console.error = (...parts) => {
    const line = parts.join(' ');
    world.detail(`log: ${line}`);
    if (line.includes('the clock jumped back')) host.jumpWarnings += 1;
    // No fault damages stored bytes, so the fallback would hide a bug.
    if (/latest checkpoint .* cannot be read/.test(line)) world.report(line);
  };
  const events = ['unhandledRejection', 'uncaughtException'];
  const listeners = events.map((event) => process.listeners(event));
  for (const event of events)
    process.removeAllListeners(event).on(event, (cause) => world.report(`${event}: ${cause?.message}`, cause));
  const stopWatching = watchRealWork((error) => world.report(error.message, error));
  return () => {
    stopWatching();
    Object.assign(console, { warn, error });
    for (const [at, event] of events.entries()) {
      process.removeAllListeners(event);
      for (const listener of listeners[at]) process.on(event, listener);
    }
  };
}
