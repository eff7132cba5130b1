// The schema version. Each upgrade rewrites a set of items, and may meet a fault on the way. Whatever opens has all items of its version.

import { attribute, KEYS_ONLY, key } from '../../support/definitions.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { SCENARIOS } from './config.mjs';

const TableName = 'Upgrades';
const TEMPLATE = {
  ...ID_TABLE,
  TableName,
  AttributeDefinitions: [attribute('id', 'N'), attribute('version', 'N')],
  GlobalSecondaryIndexes: [{ IndexName: 'byVersion', KeySchema: [key('version')], Projection: KEYS_ONLY }],
};
const ITEMS = 12;
/** With a short journal, the larger ones take checkpoints. */
const TEXT_BYTES = [10, 4_000, 4_000];

export const UPGRADE_FAILURE = new Error('the upgrade fails');

/** The features of a deployment's `upgradeSeeds`. */
export const upgradeFeatures = ({ capabilities }) => ({
  with: ['upgrades', 'restarts', 'crashes', 'outages', 'shortJournal'],
  without: [...capabilities.filter((name) => name === 'regions'), 'checkpoints', 'manyItems', ...Object.keys(SCENARIOS)],
});

/** What those seeds must reach. */
export const UPGRADE_COVERAGE = [
  'upgrades that threw',
  'crashes in upgrades',
  'outages in upgrades',
  'upgrades without space',
  'failed upgrades with segments',
  'retried upgrades',
];

export class Upgrades {
  #world;
  /** The stored version is between the last one that an opening has confirmed and the last one whose upgrade has ended. */
  #acknowledged = 0;
  #completed = 0;
  #requested = 1;
  #hasFailed = false;
  /** The calls of `upgrade` that have returned. Each may have committed a base. */
  completions = 0;
  /** By the function `upgrade` of an opening that has called it: `{ hasSegments, hasOutage, endFault }`. */
  #attempts = new WeakMap();

  constructor(world) {
    this.#world = world;
  }

  /** The options for the next opening, which may have a higher version. */
  options() {
    const world = this.#world;
    if (world.chance(0.5)) this.#requested += 1;
    const version = this.#requested;
    const upgrade = async (db, fromVersion) => {
      const attempt = this.#attempts.get(upgrade) ?? {};
      this.#attempts.set(upgrade, attempt);
      await this.#check(db, fromVersion);
      const [faultAt, bytes] = [world.random.below(ITEMS + 1), world.random.pick(TEXT_BYTES)];
      const { storedBytes } = await db.storageStats();
      for (let id = 0; id <= ITEMS; id += 1) {
        attempt.hasSegments ||= (await db.storageStats()).storedBytes > storedBytes;
        if (id === faultAt && !world.isCalm) this.#injectFault(attempt);
        if (id === ITEMS) break;
        await db
          .documentClient()
          .put({ TableName, Item: { id, version, text: incompressibleString(bytes, `${version} ${id}`) } });
      }
      this.#completed = Math.max(this.#completed, version);
      this.completions += 1;
    };
    return { template: TEMPLATE, version, upgrade };
  }

  #injectFault(attempt) {
    const world = this.#world;
    const { has, random, deployment } = world;
    const fault = random.pick(['none', 'none', 'throw', 'crash', 'outage', 'quota']);
    world.detail(`the fault of the upgrade is ${fault}`);
    if (fault === 'throw') throw UPGRADE_FAILURE;
    if (fault === 'crash' && has.crashes) world.callsUntilCrash = random.below(random.pick([3, 12]));
    if (!has.outages || attempt.endFault !== undefined) return;
    if (fault === 'outage') attempt.endFault = world.beginOutage(['full', 'down', 'flaky']);
    attempt.hasOutage = fault === 'outage';
    if (fault !== 'quota') return;
    attempt.endFault = world.beginOutage(['at its quota'], () => {
      deployment.limitSpace(random.pick([0, 10_000, 40_000]));
      return () => deployment.limitSpace(Number.POSITIVE_INFINITY);
    });
  }

  /** Takes the outcome of an opening. After a crash, it has neither `isDone` nor an `error`. */
  noteOpening({ version = 0, upgrade }, { isDone, error }) {
    const world = this.#world;
    if (isDone) this.#acknowledged = Math.max(this.#acknowledged, version);
    const attempt = upgrade && this.#attempts.get(upgrade);
    if (attempt === undefined) return;
    this.#attempts.delete(upgrade);
    attempt.endFault?.();
    if (isDone && this.#hasFailed) world.count('retried upgrades');
    this.#hasFailed = !isDone;
    if (isDone) return;
    if (attempt.hasSegments) world.count('failed upgrades with segments');
    if (error === undefined) world.count('crashes in upgrades');
    else if (error === UPGRADE_FAILURE) world.count('upgrades that threw');
    else if (error.message.includes('no room for both')) world.count('upgrades without space');
    else if (attempt.hasOutage) world.count('outages in upgrades');
  }

  audit(instance) {
    const [db] = instance.databases.values();
    return instance.must('version', async () => this.#check(db, await db.version(), true));
  }

  async #check(db, version, isAudit = false) {
    const [least, most] = [this.#acknowledged, this.#completed];
    this.#world.check(version >= least && version <= most, `the version is ${version}, expected ${least} to ${most}`);
    // No opening may have applied the template yet.
    if (version === 0 && isAudit) return;
    const expected = Array(version === 0 ? 0 : ITEMS)
      .fill(version)
      .join();
    for (const source of [{ ConsistentRead: true }, ...(isAudit ? [{ IndexName: 'byVersion' }] : [])]) {
      const { Items } = await db.documentClient().scan({ TableName, ...source });
      const found = Items.flatMap((item) => item.version ?? []).join();
      this.#world.check(found === expected, `version ${version} has items of the versions ${found}`);
    }
  }
}
