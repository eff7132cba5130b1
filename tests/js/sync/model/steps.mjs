// The random steps of a run. Each gets a random replica, and runs in the background.

import { incompressibleString } from '../../../support/incompressible.mjs';
import { host } from '../../model/host.mjs';
import { KEYS, PARTITIONS, partitionOf, USERS } from './application.mjs';

const REPLICAS_MAX = 4;
const TABS_MAX = 3;

/** A step that is an operation of the replica's user. */
const operation = (work) => (world, replica) => replica.use((client) => work(world, replica, client));

/** Mostly the owner. */
const victimOf = (world, { clients }) =>
  (clients.length > 1 && world.chance(0.7) && clients.find(({ process }) => process.isOwner())) || world.random.pick(clients);

async function changeSubscription(world, replica, client) {
  const name = world.random.pick(world.chance(0.8) ? world.config.partitions : PARTITIONS);
  const isEnding = replica.oracle.subscriptions[name].isActive && world.chance(0.8);
  if (isEnding) await replica.setSubscription(client, name, false);
  if (!isEnding || world.chance(0.5)) await replica.setSubscription(client, name, true);
}

/** Unsubscribes with pending writes, and subscribes again while the pull is in flight. */
async function leaveAndReturn(world, replica) {
  const name = world.random.pick(world.config.partitions);
  await replica.use(async (client) => {
    await replica.write(client, 1);
    await replica.setSubscription(client, name, false);
  });
  const pulled = new Promise((resolve) => (replica.network.onPull = resolve));
  await Promise.race([pulled, world.spawn(() => replica.sync())]);
  await replica.use((client) => replica.setSubscription(client, name, true));
}

async function crash(world, replica) {
  await world.pause(2 * world.config.networkMs);
  const client = victimOf(world, replica);
  if (!client) return;
  replica.crash(client);
  await replica.use((next) => replica.observe(next));
}

async function freeze(world, replica) {
  const tab = victimOf(world, replica)?.process.tab;
  if (!tab || tab.isFrozen) return;
  world.detail(`${tab.name} freezes`);
  replica.disturb();
  tab.freeze();
  await host.sleep(world.random.pick([500, 9_000]));
  world.detail(`${tab.name} resumes`);
  tab.thaw();
}

async function outage(world, replica) {
  const kind = world.random.pick(['full', 'down', 'flaky', 'slow']);
  world.detail(`the storage of ${replica.name} is ${kind}`);
  world.count(`${kind} storages`);
  for (const hit of world.deployment.hasTabs ? world.replicas : [replica]) hit.noteOutage(kind);
  const end = replica.device.inject(kind);
  await world.pause(world.random.pick([100, 1_000, 5_000]));
  world.detail(`the storage of ${replica.name} is not ${kind} any more`);
  end();
}

/** The outbox fills a storage that is large enough for a reserve, so that requests and rebases are rejected before their execution. */
export async function fillQuota(world, replica) {
  await replica.sync();
  replica.noteOutage('full');
  replica.device.limitSpace(500_000 + world.random.below(700_000));
  for (let count = 0; count < 20; count += 1) {
    world.ballast = incompressibleString(40_000, count);
    await replica.use((client) => replica.write(client, 1));
  }
  world.ballast = undefined;
  for (let count = 0; count < 3; count += 1) await replica.sync();
  world.spawn(() => world.pause(3_000).then(() => replica.device.limitSpace(Infinity)));
}

/** Called before each step of an installation in `client`. */
export function interruptInstallation(world, replica, client) {
  const { has } = world;
  world.count('installation steps');
  if (world.isCalm) return;
  const kind = world.random.pick(['crash', 'outage', 'observe', 'write', undefined, undefined, undefined, undefined]);
  if (kind === 'crash' && has.crashes) {
    world.count(replica.clients.length > 1 ? 'failovers during an installation' : 'crashes during an installation');
    replica.crash(client);
    world.step('observe', replica);
  } else if (kind === 'outage' && has.outages) {
    world.count('outages during an installation');
    world.step(kind, replica);
  } else if (kind === 'observe' || kind === 'write') world.step(kind, replica);
}

/** Fills a partition on the server, and subscribes to it anew. Some writes are accepted before the first response. */
async function loadAgain(world, replica) {
  const name = world.random.pick(world.config.partitions.filter((one) => replica.oracle.loads.has(one)));
  if (!name) return;
  const absent = KEYS.filter((key) => partitionOf(key) === name && !world.history.current.items[key]);
  if (absent.length > 0) await world.backend.writeTrusted(absent);
  await replica.use((client) => replica.setSubscription(client, name, false));
  await replica.sync();
  await replica.use(async (client) => {
    await replica.setSubscription(client, name, true);
    for (let count = world.random.below(3); count > 0 && client.isAlive; count -= 1) await replica.writeInto(client, name);
  });
  await replica.sync();
}

/** Called between two responses of an ordered load. */
export async function interruptLoad(world, replica, name) {
  const { has, backend, random } = world;
  const observe = () => replica.use((client) => replica.observe(client));
  const keys = () => world.pickKeys(3, (key) => partitionOf(key) === name || world.chance(0.2));
  const interruptions = {
    'local writes': () => replica.use((client) => replica.writeInto(client, name)),
    'server writes': () => backend.writeTrusted(keys()),
    ...(has.directWrites && { 'direct writes': () => backend.writeDirectly(keys()).then(() => world.step('stream', replica)) }),
    ...(has.newDevices && { 'reads by key': () => replica.use((client) => replica.getOrCreate(client, name)) }),
    ...(has.restores && { restores: () => backend.restore() }),
    ...(has.revocations && { revocations: () => void world.spawn(() => changeAccess(world, replica, name)) }),
    ...(has.crashes && { [replica.clients.length > 1 ? 'failovers' : 'crashes']: () => crash(world, replica) }),
  };
  await observe();
  for (let count = random.below(3); count > 0; count -= 1) {
    const kind = random.pick(['local writes', 'server writes', ...Object.keys(interruptions)]);
    world.count(`${kind} during a load`);
    await interruptions[kind]();
  }
  await observe();
}

/** In one push, a write ends the access that the next one needs. */
async function leaveClub(_, replica) {
  const key = `${replica.user}/0`;
  await replica.use((client) => replica.writeItem(client, 'Put', key));
  await replica.sync();
  await replica.use((client) => replica.writeItem(client, 'Delete', key));
  await replica.use((client) => replica.writeItem(client, 'Put', 'club/0'));
  await replica.sync();
}

/** A new device of the user reads before, during and after its first round, and creates the items that are absent. */
async function addDevice(world, { user, version }) {
  if (world.devices >= REPLICAS_MAX) return;
  const replica = world.addReplica(user, version);
  await replica.subscribeAll();
  const getOrCreate = () => replica.use((client) => replica.getOrCreate(client));
  await getOrCreate();
  const round = replica.sync();
  for (let count = 0; count < 3; count += 1) await world.pause(3 * world.config.networkMs).then(getOrCreate);
  await round;
  await getOrCreate();
}

async function expireLogin(world, { network, user }) {
  network.login = world.random.pick([undefined, USERS.find((other) => other !== user)]);
  await world.pause(600);
  network.login = user;
}

async function changeAccess(world, { user }, partition = world.random.pick(world.config.partitions)) {
  // `true` denies, too.
  world.history.grant(user, partition, world.random.pick(['read', false, true]));
  await world.pause(1_500);
  if (world.chance(0.7)) world.history.grant(user, partition, 'write');
}

async function upgrade(world, replica, client) {
  replica.version = Math.max(replica.version + 1, world.backend.minVersion);
  const older = replica.clients;
  // A new version closes the older tabs by itself.
  if (world.deployment.hasTabs) replica.disturb();
  else await replica.close(client);
  await replica.open();
  for (const one of older) replica.crash(one);
}

async function requireVersion(world, outdated) {
  const version = outdated.version + 1;
  world.backend.minVersion = version;
  world.backend.restartAll();
  await outdated.sync();
  await world.pause(600);
  for (const replica of world.replicas)
    await replica.use((client) => replica.version < version && upgrade(world, replica, client));
}

/** `isAimed` steps also run between a request of the replica and its response. */
export const STEPS = {
  write: {
    weight: 30,
    isAimed: true,
    run: operation((world, replica, client) => replica.write(client, world.random.pick([1, 1, 2, 3]))),
  },
  sync: { weight: 26, run: (world, replica) => replica.sync(world.chance(0.15)) },
  syncAll: { weight: 4, run: (world) => Promise.all(world.replicas.map((replica) => replica.sync())) },
  observe: { weight: 3, isAimed: true, run: operation((_, replica, client) => replica.observe(client)) },
  repeatToken: { weight: 3, run: operation((_, replica, client) => replica.repeatToken(client)) },
  dismiss: { weight: 3, run: operation((_, replica, client) => replica.dismiss(client)) },
  withdraw: {
    weight: 8,
    needs: 'withdrawals',
    isAimed: true,
    run: operation((_, replica, client) => replica.withdraw(client)),
  },
  signOut: { weight: 5, needs: 'signOuts', run: operation((_, replica, client) => replica.signOut(client, 3)) },
  breakPartition: {
    weight: 4,
    needs: 'brokenPartitions',
    isAimed: true,
    run: (world, { user }) => world.obstacles.breakPartition(user),
  },
  failPartition: { weight: 16, needs: 'partitionFaults', run: (world, replica) => world.partitionFaults.strike(replica) },
  leaveClub: { weight: 4, needs: 'docRules', run: leaveClub },
  changeSubscription: { weight: 8, needs: 'subscriptionChanges', isAimed: true, run: operation(changeSubscription) },
  leaveAndReturn: { weight: 5, needs: 'subscriptionChanges', run: leaveAndReturn },
  loadAgain: { weight: 30, needs: 'orderedLoads', run: loadAgain },
  close: { weight: 2, isAimed: true, run: operation((_, replica, client) => replica.close(client)) },
  flush: { weight: 4, needs: 'relaxed', run: operation((_, replica, client) => replica.flush(client)) },
  compact: {
    weight: 6,
    needs: 'compactions',
    isAimed: true,
    run: (world, replica) =>
      victimOf(world, replica)?.request(
        'compacts',
        ({ db }) => db.compact(),
        ({ name }) => name === 'DatabaseClosedError',
      ),
  },
  crash: { weight: 5, needs: 'crashes', isAimed: true, run: crash },
  outage: { weight: 4, needs: 'outages', isAimed: true, run: outage },
  openTab: { weight: 10, needs: 'tabs', run: operation((_, replica) => replica.clients.length < TABS_MAX && replica.open()) },
  freeze: { weight: 4, needs: 'freezes', isAimed: true, run: freeze },
  clone: {
    weight: 4,
    needs: 'clones',
    run: operation((world, replica, client) => world.devices < REPLICAS_MAX && replica.clone(client)),
  },
  addDevice: { weight: 6, needs: 'newDevices', run: addDevice },
  getOrCreate: {
    weight: 8,
    needs: 'newDevices',
    isAimed: true,
    run: operation((_, replica, client) => replica.getOrCreate(client)),
  },
  expireLogin: { weight: 3, needs: 'logins', run: expireLogin },
  changeAccess: { weight: 5, needs: 'revocations', isAimed: true, run: changeAccess },
  upgrade: { weight: 3, needs: 'upgrades', run: operation(upgrade) },
  requireVersion: { weight: 4, needs: 'upgrades', run: requireVersion },
  trustedWrite: {
    weight: 8,
    needs: 'trustedWrites',
    isAimed: true,
    run: (world) => world.backend.writeTrusted(world.pickKeys(3)),
  },
  directWrite: { weight: 6, needs: 'directWrites', run: (world) => world.backend.writeDirectly(world.pickKeys(2)) },
  stream: {
    weight: 6,
    needs: 'directWrites',
    run: ({ backend, random }) => backend.deliverStream(1 + random.below(20), random.below(4)),
  },
  backUp: { weight: 3, needs: 'restores', run: ({ backend }) => backend.backUp() },
  restore: { weight: 3, needs: 'restores', isAimed: true, run: ({ backend }) => backend.restore() },
};
