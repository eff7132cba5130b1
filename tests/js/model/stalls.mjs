// An owner that is suspended during a transaction, which in WebKit blocks IndexedDB for all tabs.

import { recover } from './audit.mjs';
import { host } from './host.mjs';

/** The heartbeats before a takeover, and `readTimeoutMs`. */
const STALL_MS = 40_000;
/** An earlier pause has a timer that would resume the owner. */
const PAUSE_MS_MAX = 20_000;

/** The calls of all other tabs must fail in time. The audits then find that the failed deletion has erased nothing. */
export async function stallOwner(world) {
  const { deployment, ledger } = world;
  if (world.has.relaxed) return;
  await recover(world);
  await host.sleep(PAUSE_MS_MAX);
  while (world.instances.length < 2) if (!(await world.open())) return;
  await ledger.append(world.pickInstance());
  const owner = world.instances.find((one) => deployment.tabOf(one) === deployment.stored.owner);
  if (owner === undefined) return;
  const [tab, followers] = [deployment.tabOf(owner), world.instances.filter((one) => one !== owner)];
  world.log(`${owner.name} is suspended during a transaction`);
  world.disturb();
  const suspended = tab.freezeInTransaction();
  world.spawn(() => ledger.append(owner));
  await suspended;
  owner.isPaused = true;

  const deleter = tab.browser.tab('the deleter');
  const deletion = deleter.run(() => deployment.deleteDatabase()).catch((error) => error);
  const calls = [...followers.flatMap((one) => [ledger.append(one), ledger.read(one)]), world.open(), deletion];
  const hasSettled = await Promise.race([Promise.all(calls), host.sleep(STALL_MS).then(() => false)]);
  world.check(hasSettled, 'a call waits for the suspended owner without a deadline');
  world.check((await deletion)?.reason === 'busy', `the deletion ends with ${await deletion}`);

  if (world.chance(0.3)) world.crash(owner, 'to end the stall');
  else tab.thaw();
  owner.isPaused = false;
  for (const one of followers) await ledger.append(one);
  await recover(world);
  for (const one of world.instances) world.check(await ledger.read(one), `${one.name} does not continue after the stall`);
  deleter.kill();
}
