// Steps that aim faults at single calls of the commit path. Faults at random times rarely hit a root, and almost never two in a row.

import { recover } from './audit.mjs';
import { host } from './host.mjs';
import { clientOf } from './steps.mjs';

const ROUNDS = 5;
/** A longer journal starts a routine checkpoint, which unlike a compaction keeps earlier segments. */
const JOURNAL_BYTES = 512 * 1024;

/** The storage calls that may be held up, and how many of them may pass first. */
const CALLS = {
  journal: [/^(put|batch|append) .*\/journal\//, [0, 0, 0, 1]],
  root: [/^put .*\/manifest\//, [0, 0, 0, 1]],
  segment: [/^(put|batch) .*\/segment\//, [0, 1]],
  epoch: [/^put .*\/term\//, [0]],
  cleanup: [/^list .*\/segment\//, [0]],
  any: [/./, Array.from({ length: 24 }, (_, count) => count)],
};

export function interruptionSteps({ manyInterruptions }, hasRivals) {
  const step = (weight, run) => ({ needs: 'interruptions', weight: manyInterruptions ? 6 * weight : weight, run });
  if (!hasRivals) return { failThenCrash: step(3, failThenCrash) };
  return {
    takeovers: step(3, takeovers),
    overtakeReader: step(1, overtakeReader),
    lateRoot: step(1, lateRoot),
    failThenCrash: step(1, failThenCrash),
    lateBatches: { weight: 60, needs: 'lateWrites', once: true, run: lateBatches },
    lateCheckpoint: { weight: 60, needs: 'lateWrites', once: true, run: lateCheckpoint },
  };
}

function hold({ deployment, random }, instance, kinds) {
  const [pattern, skips] = CALLS[random.pick(kinds)];
  return deployment.disk.hold(instance.name, pattern, random.pick(skips));
}

/** Starts a few requests, and resolves when they have ended or one is held up. */
function work(world, instance, takesCheckpoints, ...holds) {
  const { ledger, random, restores } = world;
  const client = clientOf(world, instance, world.table('Orders'));
  const compact = () => instance.request('compact', () => instance.db(client.region).compact());
  const requests = async () => {
    if (world.chance(0.6)) await Promise.all([ledger.read(instance), restores?.list(instance)]);
    for (let left = random.pick([0, 1, 2, 2, 3]); left > 0 && client?.isConnected; left -= 1) {
      const writes = Promise.all([ledger.append(instance), world.chance(0.4) && client.batch()]);
      if (world.chance(0.6)) await writes;
      if (takesCheckpoints && client.isConnected)
        await (restores && world.chance(0.4) ? restores.restore(instance) : compact());
      await writes;
      if (world.chance(0.5)) await world.flush(instance);
    }
  };
  const ended = requests();
  world.spawn(() => ended);
  return Promise.race([ended, ...holds.map(({ reached }) => reached), host.sleep(3_000)]);
}

/** Each process has one call fail, continues, and crashes at a later call. */
async function failThenCrash(world, first) {
  let instance = first;
  for (let round = 0; round < ROUNDS && instance !== undefined; round += 1) {
    world.disturb();
    const failing = hold(world, instance, ['journal', 'journal', 'root', 'root', 'any']);
    await work(world, instance, true, failing);
    const last = hold(world, instance, ['root', 'root', 'segment', 'cleanup', 'any']);
    failing.release(true);
    // The timer may outlast this step.
    await Promise.race([last.reached, host.sleep(50).then(() => instance?.isClosing === false && world.flush(instance))]);
    await Promise.race([work(world, instance, world.chance(0.5)), host.sleep(200)]);
    world.crash(instance);
    // The model learns of the last responses before the next process opens.
    await host.sleep(1);
    instance = await world.open();
  }
}

/** Each process works until one of its calls is held up, and then the next one opens. The calls continue in any order. */
async function takeovers(world, first) {
  const { deployment, random } = world;
  const kinds = random.pick([
    ['journal'],
    ['root'],
    ['root', 'cleanup'],
    ['journal', 'root'],
    ['epoch', 'journal'],
    Object.keys(CALLS),
  ]);
  const holds = [];
  let instance = first;
  for (let round = 0; round < ROUNDS && instance !== undefined; round += 1) {
    world.disturb();
    const latest = hold(world, instance, kinds.length === 2 ? [kinds[round % 2]] : kinds);
    await work(world, instance, kinds.includes('root'), latest);
    for (const { release } of holds) if (world.chance(0.7)) release(world.chance(0.2));
    holds.push(latest);
    const reader = clientOf(world, world.pickInstance(), world.table('Orders'));
    if (reader) world.spawn(() => reader.get(false));
    await host.sleep(random.pick([20, 200, 200, 1_200]));
    if (world.instances.length === deployment.maxInstances) world.crash(world.instances[random.pick([0, 0, 0, 1, 2])]);
    instance = await world.open();
  }
  for (const { release } of holds) release(false);
}

/** The owner deletes what another process has listed, or has opened and not read yet. */
async function overtakeReader(world) {
  world.crashAll();
  const owner = await world.open();
  if (owner === undefined) return;
  const opening = world.open();
  const held = world.deployment.disk.hold(world.instances.at(-1)?.name, /^(get|list) /, world.random.below(24));
  await Promise.race([held.reached, opening]);
  await work(world, owner, true);
  held.release(false);
  const reader = clientOf(world, await opening, world.table('Orders'));
  if (world.chance(0.5)) await reader?.get(false);
  else await reader?.instance.request('snapshot', () => reader.instance.db(reader.region).snapshot());
}

/** Three owners in a row make a checkpoint. The root of the first arrives after the second has opened the database, and before the third does. */
async function lateRoot(world) {
  const holdAt = (instance, kind) => world.deployment.disk.hold(instance?.name, CALLS[kind][0], 0);
  const checkpointUntil = async (instance, kind, isRoutine) => {
    const held = holdAt(instance, kind);
    const client = clientOf(world, instance, world.table('Orders'));
    const compact = () => instance.request('compact', () => instance.db(client.region).compact());
    const fillJournal = () => client.batch([client.key()], JOURNAL_BYTES / world.config.journalDivisor);
    if (client) world.spawn(isRoutine ? fillJournal : compact);
    await Promise.race([held.reached, host.sleep(1_000)]);
    return held;
  };
  const resume = ({ release }) => {
    release(false);
    return host.sleep(300);
  };
  world.crashAll();
  const firstRoot = await checkpointUntil(await world.open(), 'root');
  const second = await world.open();
  const cleanup = await checkpointUntil(second, 'cleanup', world.has.shortJournal);
  await resume(firstRoot);
  const third = await world.open();
  holdAt(second, 'root');
  await resume(cleanup);
  await checkpointUntil(third, 'root');
  // The roots that are held up may be stored or lost.
  world.crashAll();
}

/** Starts a request, and holds up its first call of a kind. Returns a function that lets the request end. */
async function stall(world, instance, kind, request) {
  const { reached, release } = world.deployment.disk.hold(instance.name, CALLS[kind][0], 0);
  const ended = request();
  await Promise.race([reached, ended]);
  return () => {
    release(false);
    return ended;
  };
}

/** A reader shows a batch that has arrived after a rival's claim. The rival's first batch, which would void it, arrives after that. */
async function lateBatches(world) {
  const { ledger } = world;
  const stallAppend = (instance) => stall(world, instance, 'journal', () => ledger.append(instance));
  const owner = await recover(world);
  await ledger.append(owner);
  const resumeOwner = await stallAppend(owner);
  const resumeRival = await stallAppend(await world.open());
  await resumeOwner();
  await ledger.read(await world.open());
  await resumeRival();
  world.crashAll();
  await ledger.read(await world.open());
}

/** A former owner's whole checkpoint arrives after its successor's, which has deleted the journal between the two. */
async function lateCheckpoint(world) {
  const { ledger, config } = world;
  const compact = (instance) => instance.request('compact', () => instance.db(config.regions[0]).compact());
  const owner = await recover(world);
  // The late checkpoint then shares all other tables with the successor's, and is readable.
  await compact(owner);
  await ledger.append(owner);
  const resumeOwner = await stall(world, owner, 'segment', () => compact(owner));
  const successor = await world.open();
  await ledger.append(successor);
  await compact(successor);
  await resumeOwner();
  world.crashAll();
  await ledger.read(await world.open());
}
