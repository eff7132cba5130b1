// The operator's steps, and what each means for the histories.

import { ID_TABLE } from '../../../support/storage.mjs';
import { host } from '../../model/host.mjs';
import { History, statesAt } from './history.mjs';
import {
  audit,
  check,
  checkCreation,
  checkExpiry,
  checkIdleStatus,
  checkItems,
  checkLeftovers,
  checkNames,
  checkProblems,
  checkWindowEnd,
  observe,
  restoreBackups,
} from './oracle.mjs';
import { DEFAULT_DAYS, itemsOf, TableName, TENANT } from './world.mjs';

const STEP_COUNT = 12;
const PERIODS = [1, 2, 4];
const IDS = 16;

/** One transaction. */
async function write(world, site, size = 3) {
  const [items, first, number] = [{ ...site.states.at(-1).items }, world.random.below(IDS), ++world.writes];
  const TransactItems = Array.from({ length: size }, (_, at) => {
    const id = { N: `${(first + at) % IDS}` };
    items[id.N] = number;
    if (at !== 1) return { Put: { TableName, Item: { id, write: { N: `${number}` }, text: { S: 'x'.repeat(400) } } } };
    delete items[id.N];
    return { Delete: { TableName, Key: { id } } };
  });
  await host.sleep(2_000);
  const began = Date.now();
  world.log(`  write ${number}`);
  await site.server.db.transactWriteItems({ TransactItems });
  site.states = [...site.states, { items, began, acknowledged: Date.now() }];
  await host.sleep(world.random.pick([2_000, 15_000]));
}

/** Copies may stop each other at any time. The audit judges that. */
const unlessShared = (site) => (error) => site.history.isShared || Promise.reject(error);

const flush = (world, site) => world.withFaults(site.server, () => site.server.db.flushArchive()).catch(unlessShared(site));
const keptHistories = (world) => world.historiesOf().filter(({ isKept }) => isKept);
const isRunning = (world, history) => world.sites.some((site) => site.history === history);

/** The successor of a history of its ID may inherit the period. */
function newServer(world, parent) {
  const { deployment, has, random } = world;
  if (!has.omissions || parent?.id !== deployment.id || world.chance(0.3)) return deployment.server(random.pick(PERIODS));
  return Object.assign(deployment.server(Math.max(parent.days, DEFAULT_DAYS)), { mayOmitDays: true });
}

function beginHistory(world, server, parent) {
  const history = new History(world.deployment, server.days);
  history.home = server;
  if (history.isDirectory) history.parent = parent;
  if (parent?.id === history.id) parent.heirs.push(history);
  world.histories.push(history);
  world.current = undefined;
  return history;
}

function addSite(world, server, items, parent) {
  const site = {
    server,
    history: beginHistory(world, server, parent),
    states: [{ items, began: 0, acknowledged: Date.now() }],
  };
  world.sites.push(site);
  return site;
}

function removeSite(world, site) {
  site.server.lose();
  world.sites = world.sites.filter((other) => other !== site);
}

/** It precedes a step that may stop an expiry, which cannot bring back what retention has erased. */
function settleExpiries(world) {
  for (const history of world.histories) history.mayBeErased ||= history.isDirectory && history.mayHaveExpired;
}

function replaceAll(world) {
  for (const history of world.historiesOf()) history.end('replaced');
}

async function fill(world, server) {
  const site = addSite(world, server, {});
  checkProblems(world, site.history, await server.db.status());
  await write(world, site, world.random.pick([3, 14, 14]));
}

/** Starts a server on an empty storage. Returns the error of a directory that refuses that. */
async function create(world, server) {
  const refusal = await server.start().catch((error) => (error.reason === 'taken' ? error : Promise.reject(error)));
  checkCreation(world, refusal);
  if (refusal) world.count('refused creations');
  return refusal;
}

async function restore(world, source, point, guarantee) {
  const server = newServer(world, source);
  world.log(`  from ${JSON.stringify(point)}`);
  if (world.chance(0.3)) {
    world.log('  after a start on the empty storage');
    await create(world, server);
    await host.sleep(world.random.pick([0, 30_000]));
  }
  const run = () => server.restore(point);
  // The first attempt may have finished.
  const retry = () => run().catch((error) => (/has items/.test(error.message) ? server.start() : Promise.reject(error)));
  await world.withFaults(server, run, retry).catch((error) => checkItems({ error }, [], `${guarantee}: the restore`));
  const items = await itemsOf(server.db);
  checkItems({ items }, statesAt(source.states, point.at ?? Date.now()), `${guarantee}: the restored database`);
  if (point.incarnation !== undefined) replaceAll(world);
  else if (source.id === world.deployment.id) source.end('replaced');
  const site = addSite(world, server, items, source);
  if (Object.keys(items).length === 0) await write(world, site);
}

const snapshotOf = ({ server, ...site }) => ({ files: server.snapshot(), ...site });

async function startCopy(world, { files, history, states, isStopped }) {
  const server = world.deployment.server(history.days, files);
  const site = { server, history, states, isStopped };
  world.log(`  of ${history.incarnation}`);
  history.isShared = true;
  history.isDamaged ||= !history.isKept;
  // The ancestors of a destroyed object may have expired with it.
  for (const other of history.isDirectory ? [] : world.histories)
    other.mayBeErased ||= other !== history && other.descendants.includes(history) && other.mayHaveExpired;
  world.sites.push(site);
  await server.start();
  if (world.chance(0.3)) await write(world, site);
}

/** These start a database. */
const STARTS = {
  startEmpty: {
    weight: 2,
    async run(world) {
      const server = newServer(world);
      const refusal = await create(world, server);
      if (refusal && world.chance(0.5)) {
        const [, replaces] = /replaces: '(.+?)'/.exec(refusal.message);
        world.log(`  in place of ${replaces}`);
        await world.withFaults(server, () => server.start({ replaces }));
        replaceAll(world);
        // An upload that has met the fault is reported until its retry.
        await host.sleep(60_000);
      } else if (refusal) {
        world.log('  which gets its archive once it has an item');
        await server.start(false);
        check((await create(world, server)) !== undefined, 'conflict: a database without items opens beside the lost one');
        await server.start(false);
        await server.db.createTable({ ...ID_TABLE, TableName: 'Script' });
        await server.db.documentClient().put({ TableName: 'Script', Item: { id: 0 } });
        await server.start();
      }
      await fill(world, server);
    },
  },
  /** Without the original, this is a rollback. */
  startCopy: {
    weight: 5,
    when: (world) => world.snapshots.length > 0,
    run: (world) => startCopy(world, world.random.pick(world.snapshots)),
  },
  restoreDefault: {
    weight: 2,
    when: (world) => world.current?.isKept,
    run: (world) => restore(world, world.current, {}, 'restorable'),
  },
  restoreChosen: {
    weight: 2,
    when: (world) => keptHistories(world).length > 0,
    run(world) {
      const source = world.random.pick(keptHistories(world));
      const at = world.random.pick([undefined, ...source.times]);
      return restore(world, source, { incarnation: source.incarnation, at }, 'retention');
    },
  },
  restoreElsewhere: {
    weight: 2,
    when: (world) => !world.deployment.isDirectory && world.current?.isKept,
    async run(world) {
      const { current, deployment, histories } = world;
      const namesakes = histories.filter(({ id }) => id !== current.id);
      deployment.replaceNamespace();
      world.snapshots = [];
      if (namesakes.some(({ isKept }) => isKept)) {
        const { error } = await world.rehearse({ from: TENANT });
        check(error?.name === 'ValidationException', `names: an ambiguous name gives ${error}`);
      }
      await restore(world, current, { from: namesakes.length === 0 ? TENANT : current.id }, 'names');
    },
  },
  restoreIfEmpty: {
    weight: 4,
    when: (world) =>
      world.deployment.isDirectory && world.histories.every(({ isDamaged, mayBeLive }) => !isDamaged && !mayBeLive),
    async run(world) {
      const [server, began, logged] = [newServer(world), Date.now(), world.trace.length];
      const live = world.histories.filter(({ fate }) => fate === 'live');
      const error = await world.withFaults(server, () => server.start({ restoreIfEmpty: true })).catch((cause) => cause);
      if (error?.reason === 'taken' && (live.length > 1 || live[0]?.mayBeBehind)) return;
      const heads = live.filter((one) => live.every((other) => other === one || one.maySupersede(other)));
      check(live.length === 0 || heads.length > 0, `conflict: an ambiguous history gives ${error}`);
      const head =
        heads.find(({ incarnation }) => world.warningsSince(logged).includes(`from the incarnation ${incarnation}`)) ??
        heads[0];
      const hasReplaced = world.histories.some(({ fate }) => fate === 'replaced' || fate === 'continued');
      if (live.length === 0 && hasReplaced && error?.reason === 'taken') return;
      const leftover = live.length === 0 && world.histories.find(({ isLeftover }) => isLeftover);
      check(!leftover, `conflict: restoreIfEmpty gives ${error ?? 'a database'} beside the leftover ${leftover?.incarnation}`);
      if (live.length === 0 && /has no database/.test(error?.message)) return world.count('refused creations');
      const items = error ?? (await itemsOf(server.db));
      checkItems({ items, error }, [head ?? { items: {} }], 'restorable: restoreIfEmpty');
      // An upload that has met the fault is reported until its retry.
      if (live.length === 0) return host.sleep(60_000).then(() => fill(world, server));
      head.end('continued', began);
      addSite(world, server, items, head).history.isContinuation = true;
    },
  },
};

/** These get a running database. */
const SITE_STEPS = {
  write: {
    weight: 8,
    async run(world, site) {
      if (world.has.omissions && world.chance(0.5)) await site.server.start();
      for (let left = world.random.below(3); left >= 0; left -= 1) await write(world, site);
      if (!world.deployment.isDirectory) await checkWindowEnd(world, site);
      await flush(world, site);
    },
  },
  restart: { weight: 1, run: (_, { server }) => server.start() },
  backUp: {
    weight: 3,
    async run(_, site) {
      const { BackupDetails } = await site.server.db
        .createBackup({ TableName, BackupName: 'backup' })
        .catch(unlessShared(site));
      if (BackupDetails) site.history.backups.push({ arn: BackupDetails.BackupArn, items: site.states.at(-1).items });
    },
  },
  copy: {
    weight: 5,
    when: (world) => world.has.copies,
    run: (world, site) => void world.snapshots.push(snapshotOf(site)),
  },
  duplicate: {
    weight: 4,
    when: ({ has, sites, deployment }) => has.copies && sites.length < deployment.sitesMax,
    run: (world, site) => startCopy(world, snapshotOf(site)),
  },
  /** For an object, this is a rollback of `destroy()`. */
  destroyCopy: {
    weight: 3,
    when: (world) => world.has.copies,
    async run(world, site) {
      const snapshot = snapshotOf(site);
      await SITE_STEPS.destroy.run(world, site);
      await startCopy(world, snapshot);
    },
  },
  lose: {
    weight: 5,
    async run(world, site) {
      world.bucket.fault = world.sites.length === 1 && world.chance(0.3) ? 'down' : undefined;
      if (world.bucket.fault) await write(world, site);
      removeSite(world, site);
      world.bucket.fault = undefined;
    },
  },
  destroy: {
    weight: 3,
    async run(world, site) {
      const [{ server, history }, { isDirectory }, began] = [site, world.deployment, Date.now()];
      const erases = !isDirectory && world.chance(0.2);
      world.log(`  ${history.incarnation}${erases ? ' with its archive' : ''}`);
      const destroy = () => server.destroy(erases ? { archive: 'delete' } : {});
      const logged = world.trace.length;
      await (isDirectory ? destroy() : world.withFaults(server, destroy));
      removeSite(world, site);
      settleExpiries(world);
      if (erases) for (const erased of world.historiesOf()) erased.end('erased');
      // Of two directories that have diverged, either may be the original.
      else if (isDirectory && site.isStopped) history.stoppedCopies = Math.max(history.stoppedCopies - 1, 0);
      else if (!isDirectory || server === history.home)
        history.end(isDirectory && history.stoppedCopies > 0 ? 'replaced' : 'destroyed', began);
      if (world.historiesOf().length > 1) world.current = undefined;
      const warnings = world.warningsSince(logged);
      const ancestors = world.histories.filter(({ descendants }) => descendants.includes(history));
      if (isDirectory && history.isDestroyed && !history.isShared) checkLeftovers(ancestors, warnings, 'a deletion');
    },
  },
  /** A second directory starts from the archive of an idle or stopped database, and is deleted. */
  rehearse: {
    weight: 5,
    when: (world) => world.sites.length === 1 && world.current?.isKept && STARTS.restoreIfEmpty.when(world),
    async run(world, site) {
      if (world.chance(0.7)) removeSite(world, site);
      await world.random.pick([STARTS.restoreIfEmpty, STARTS.restoreDefault]).run(world);
      const rehearsal = world.sites.find((other) => other !== site);
      if (rehearsal === undefined) return;
      await rehearsal.server.db.flushArchive();
      await observe(world, rehearsal);
      await SITE_STEPS.destroy.run(world, rehearsal);
    },
  },
  /** A copy is restored, the original writes, and only then the copy gets the archive. */
  cutOverLate: {
    weight: 4,
    when: (world) =>
      SITE_STEPS.rehearse.when(world) &&
      !world.current.isShared &&
      world.histories.every((one) => one === world.current || one.fate !== 'live'),
    async run(world, site) {
      const [source, server] = [site.history, newServer(world, site.history)];
      const { items } = source;
      await server.restoreOnly(world.chance(0.5) ? { incarnation: source.incarnation } : {});
      await write(world, site);
      await site.server.db.flushArchive();
      await observe(world, site);
      if (world.chance(0.7)) removeSite(world, site);
      await server.start();
      const copy = addSite(world, server, items);
      await write(world, copy);
    },
  },
  /** Servers start beside an idle one, and stop without a write. Five of them hide it from a start that reads only the newest. */
  cancelRollout: {
    weight: 15,
    when: (world) =>
      world.has.rollouts &&
      SITE_STEPS.rehearse.when(world) &&
      !world.current.isShared &&
      world.histories.every((one) => one === world.current || one.fate !== 'live'),
    async run(world, site) {
      const succeed = async (parent) => {
        const [server, began] = [newServer(world, parent), Date.now()];
        await server.start({ restoreIfEmpty: true }).catch((error) => check(false, `false alarm: a start gives ${error}`));
        checkItems({ items: await itemsOf(server.db) }, [parent], 'restorable: a start after a cancelled rollout');
        parent.end('continued', began);
        const next = addSite(world, server, parent.items, parent);
        Object.assign(next.history, { isContinuation: true, hasOverlapped: true });
        if (world.chance(0.3)) await server.start();
        await observe(world, next);
        await host.sleep(2_000);
        return next;
      };
      if (site.history.mayBeBehind) await write(world, site);
      await site.server.db.flushArchive();
      await observe(world, site);
      for (let [left, last] = [world.random.pick([1, 1, 5]), site]; left > 0; left -= 1) {
        last = await succeed(last.history);
        if (world.chance(0.5)) await last.server.db.close();
        removeSite(world, last);
      }
      await write(world, site);
      await flush(world, site);
      await observe(world, site);
      check(site.status.state !== 'critical', 'false alarm: a cancelled rollout is a rival');
      if (world.chance(0.3)) return;
      removeSite(world, site);
      await succeed(site.history);
    },
  },
  fork: {
    weight: (world) => (world.current ? 1 : 6),
    async run(world, site) {
      await world.withFaults(site.server, () => site.server.db.flushArchive({ restart: true }));
      replaceAll(world);
      site.history = beginHistory(world, site.server, site.history);
      site.history.isFork = true;
      site.window = site.isStopped = undefined;
    },
  },
  rotateKey: {
    weight: 2,
    when: (world) => world.has.encryption,
    async run(world) {
      world.addKey();
      for (const { server } of world.sites) await server.start();
    },
  },
};

const prune = (world) =>
  world
    .withFaults(undefined, () => world.command('prune'))
    .catch((error) => {
      check(
        world.histories.some(({ isDamaged }) => isDamaged),
        `retention: prune fails: ${error}`,
      );
    });

/** These need only the bucket. A step may return the options of its audit. */
const BUCKET_STEPS = {
  passDays: {
    weight: 4,
    async run(world) {
      const days = world.random.pick([0.6, 1.1, 1.1, 2.5, world.chance(0.3) ? 31 : 5]);
      await world.passDays(days);
      if (world.chance(0.6)) await prune(world);
      return { flushes: days < 1 || world.sites.length > 1 };
    },
  },
  prune: { weight: 1, run: async (world) => void (await prune(world)) },
  choose: {
    weight: (world) => (world.current ? 0.3 : 3),
    when: (world) => keptHistories(world).length > 1,
    async run(world) {
      const chosen = world.random.pick(keptHistories(world));
      world.log(`  ${chosen.incarnation}`);
      await world.withFaults(undefined, () => world.command('choose', '--incarnation', chosen.incarnation));
      replaceAll(world);
      chosen.revive();
      world.current = chosen;
    },
  },
  removeHistory: {
    weight: 1,
    when: (world) => keptHistories(world).some((history) => !isRunning(world, history)),
    async run(world) {
      const removed = world.random.pick(keptHistories(world).filter((history) => !isRunning(world, history)));
      world.log(`  ${removed.incarnation}`);
      await world.command('remove', '--incarnation', removed.incarnation, '--force');
      // Those that it has replaced return.
      if (removed.fate === 'live' || removed.mayBeLive)
        for (const other of world.historiesOf()) other.mayBeLive = other.fate !== 'live';
      settleExpiries(world);
      removed.end('erased');
      world.current = undefined;
    },
  },
  removeValues: {
    weight: 6,
    when: (world) => world.has.removals && world.bucket.values.size > 0,
    async run(world, site) {
      const { bucket, random } = world;
      const { keys } = bucket;
      const one = random.pick(keys);
      const selections = [
        [one],
        [random.pick(keys.filter((key) => /\/(log|base|segment|key)\b/.test(key))) ?? one],
        keys.filter((key) => key.startsWith(one.slice(0, one.lastIndexOf('/')))),
        // A life cycle rule takes the oldest.
        keys.slice(0, world.chance(0.3) ? keys.length : keys.indexOf(one) + 1),
      ];
      for (const key of random.pick(selections)) {
        bucket.set(key, undefined);
        for (const history of world.histories) history.isDamaged ||= key.includes(history.incarnation);
        // An interrupted step has left an incarnation that links the others.
        if (!world.histories.some(({ incarnation }) => key.includes(incarnation)))
          for (const history of world.histories) history.isDamaged = true;
      }
      world.current = undefined;
      if (site && world.chance(0.3)) await write(world, site);
      const flushes = world.sites.length > 1 || world.chance(0.5);
      if (!flushes) await world.passDays(1);
      else if (site) await flush(world, site);
      await audit(world, { flushes, isThorough: true });
      if (world.sites.length === 1 && !site.isStopped) await restoreBackups(world, site);
    },
  },
};

function pickStep(world) {
  const { sites, deployment, random } = world;
  const weighted = (steps, factor) =>
    Object.entries(steps)
      .filter(([, { when }]) => factor > 0 && (when === undefined || when(world)))
      .map(([name, { weight, run }]) => ({ name, run, weight: factor * (weight.call?.(undefined, world) ?? weight) }));
  const steps = [
    ...weighted(STARTS, sites.length === 0 ? 4 : 0.6 * (deployment.sitesMax - sites.length)),
    ...weighted(SITE_STEPS, sites.length),
    ...weighted(BUCKET_STEPS, 1),
  ];
  return random.pick(steps.flatMap((step) => Array(Math.round(10 * step.weight)).fill(step)));
}

export async function play(world) {
  // Transaction tokens are in the checkpoints, whose checksums the trace shows.
  let tokens = 0;
  crypto.randomUUID = () => `${++tokens}`.padStart(36, '0');
  for (let count = 0; count < STEP_COUNT; count += 1) {
    const { name, run } = count === 0 ? { name: 'startEmpty', ...STARTS.startEmpty } : pickStep(world);
    const site = world.random.pick(world.sites);
    world.log(`${name}${name in SITE_STEPS ? ` in site ${world.sites.indexOf(site)}` : ''}`);
    world.count(name);
    const options = await run(world, site);
    await host.sleep(2_000);
    await audit(world, options);
    for (const { server, history } of world.sites) server.mayOmitDays ||= history.states.length > 0;
    await host.sleep(2_000);
  }
  world.log('final audit');
  await checkNames(world);
  if (world.sites.length === 1 && !world.sites[0].isStopped) {
    await checkIdleStatus(world, world.sites[0]);
    await restoreBackups(world, world.sites[0]);
  }
  world.log('all periods pass');
  for (const days of [PERIODS.at(-1) + 1, 1]) {
    await world.passDays(days);
    await prune(world);
  }
  await audit(world, { isThorough: true });
  checkExpiry(world);
  if (world.histories.every(({ isDamaged }) => !isDamaged))
    checkLeftovers(world.histories, (await world.command('prune')).join(), 'prune');
}
