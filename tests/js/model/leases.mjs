// Instances on a shared store compete for an upgrade or an exclusive subscription. The first holder is slow, fails, crashes or freezes.

import { ID_TABLE } from '../../support/storage.mjs';
import { Process } from '../shared/hosts/compute.mjs';
import { host } from './host.mjs';

const { TableName } = ID_TABLE;
const template = { ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } };
/** Longer than a lease, and than the takeover after it. */
const LONG_MS = 30_000;
export const FATES = ['none', 'slow', 'fails', 'crashes', 'freezes'];

class Contender extends Process {
  #thawsAt = 0;
  /** Whether it may have lost its lease. */
  isDisturbed = false;

  constructor(world, number) {
    super();
    const { connection, open } = world.deployment.connect(`contender ${number}`);
    this.connection = connection;
    this.open = (options) => this.run(() => open({ name: 'leased', template, ...options }));
  }

  deliver(callback) {
    if (host.elapsed < this.#thawsAt) host.schedule(() => super.deliver(callback), this.#thawsAt - host.elapsed);
    else super.deliver(callback);
  }

  async meet(fate) {
    if (fate === 'fails') throw new Error('the handler fails');
    this.isDisturbed = fate === 'crashes' || fate === 'freezes';
    this.connection.isDead = fate === 'crashes';
    if (this.isDisturbed) this.#thawsAt = host.elapsed + LONG_MS;
    if (fate !== 'none') await host.sleep(LONG_MS);
  }
}

const contenders = (world) => [0, 1, 2].map((number) => new Contender(world, number));

/** The writes of upgrades never interleave, and an upgrade is repeated only if it was interrupted. */
export async function raceUpgrades(world, fate = world.random.pick(FATES)) {
  const [Key, steps, fateful] = [{ id: 0 }, 3, world.random.below(3)];
  let runs = 0;
  const open = (contender) => {
    const upgrade = async (db) => {
      const run = ++runs;
      db.on('storage', () => {});
      for (let step = 0; step < steps; step += 1) {
        if (run === 1 && step === fateful) await contender.meet(fate);
        const UpdateExpression = 'SET runs = list_append(if_not_exists(runs, :none), :run)';
        await db
          .documentClient()
          .update({ TableName, Key, UpdateExpression, ExpressionAttributeValues: { ':none': [], ':run': [run] } });
      }
    };
    return contender.open({ version: 1, atomicUpgrade: false, upgrade });
  };
  const outcomes = await Promise.allSettled(contenders(world).map(open));
  const opened = outcomes.flatMap(({ value }) => value ?? []);
  const failures = outcomes.flatMap(({ reason }) => reason ?? []);
  world.check(
    failures.length === Number(fate === 'fails' || fate === 'crashes'),
    `an upgrade ${fate}, and these fail: ${failures}`,
  );
  const expected = fate === 'none' || fate === 'slow' ? '1'.repeat(steps) : '1'.repeat(fateful) + '2'.repeat(steps);
  for (const db of opened) {
    const found = (await db.documentClient().get({ TableName, Key, ConsistentRead: true })).Item.runs.join('');
    world.check(found === expected && (await db.version()) === 1, `upgrades wrote ${found}, expected ${expected} (${fate})`);
    await db.close();
  }
}

/** Calls do not overlap, and each record is handled in order. Only the call that meets its fate may be repeated. */
export async function raceHandlers(world, fate = world.random.pick(FATES)) {
  const [count, fateful] = [6, world.random.below(6)];
  const [all, calls, active] = [contenders(world), [], new Set()];
  let overlaps = 0;
  for (const contender of all) {
    const handler = async ({ Records: [{ dynamodb }] }) => {
      overlaps += [...active].filter((other) => !other.isDisturbed).length;
      const isFateful = calls.push(Number(dynamodb.NewImage.n.N)) === fateful + 1;
      active.add(contender);
      await (isFateful ? contender.meet(fate) : host.sleep(world.random.below(700))).finally(() => active.delete(contender));
    };
    const options = { name: 'worker', exclusive: true, batchSize: 1, maximumRetryAttempts: 1, onFailure() {} };
    contender.db = await contender.open();
    contender.db.on('storage', () => {});
    contender.subscription = contender.run(() => contender.db.streams.subscribe(TableName, handler, options));
    await contender.subscription.drained();
  }
  const writer = await new Contender(world, all.length).open();
  for (let n = 0; n < count; n += 1) await writer.documentClient().put({ TableName, Item: { id: 0, n } });
  for (let waited = 0; waited < 3 * LONG_MS && (calls.at(-1) !== count - 1 || active.size > 0); waited += 1_000)
    await host.sleep(1_000);
  for (const { subscription, connection } of all) if (!connection.isDead) await subscription.drained();
  for (const db of [writer, ...all.map(({ db }) => db)]) await db.close().catch(() => {});
  const isRepeated = fate !== 'none' && fate !== 'slow';
  const expected = Array.from({ length: count }, (_, n) => (n === fateful && isRepeated ? [n, n] : n));
  world.check(
    overlaps === 0 && `${calls}` === `${expected}`,
    `handlers got ${calls} with ${overlaps} overlaps, expected ${expected} (${fate})`,
  );
}
