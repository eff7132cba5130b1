// A fixed history: 50 tenants with TTL, `onStream()` and an archive pass through four releases and a rollback. Half of them are idle.

import { check, checkEqual } from '../../js/releases/oracle.mjs';
import { TICK_SECONDS } from '../../js/releases/releases.mjs';
import { Tenant } from './deployment.mjs';

const namesOf = (kind) => Array.from({ length: 25 }, (_, at) => `${kind} ${at}`);
const [ACTIVE, IDLE] = [namesOf('active'), namesOf('idle')];
/** Beyond the longest lifetime, with its extension. */
const LAST_EXPIRY_TICKS = 80;
/** After the last expiry, alarms still trim the streams, erase the deleted items and prune the archive. */
const CLEANUP = { rounds: 5, ticks: 150 };

const STEPS = [
  { version: 2, table: 'Sessions', kind: 'extend', mark: 'extended', seconds: 3 * TICK_SECONDS },
  { version: 2, table: 'Invitations', kind: 'exempt' },
  { version: 4, table: 'Sessions', kind: 'removeTtl', attribute: 'expires' },
  { version: 4, table: 'Invitations', kind: 'rewrite', mark: 'rewritten' },
];
const tableWith = (ttl) => ({ key: 0, indexes: {}, ttl, hasStream: true });
const releaseOf = (version) => ({
  version,
  tables: {
    Sessions: tableWith(version < 4 ? 'expires' : undefined),
    Invitations: tableWith(version < 3 ? undefined : 'until'),
  },
  steps: STEPS.filter((step) => step.version <= version),
});

/** By tenant, the ids of the items that exist according to its stream records. */
const streamed = new Map([...ACTIVE, ...IDLE].map((name) => [name, new Set()]));

export class StreamingTenant extends Tenant {
  onStream({ Records }) {
    const ids = streamed.get(this.ctx.id.name);
    for (const { eventName, dynamodb } of Records) ids[eventName === 'REMOVE' ? 'delete' : 'add'](dynamodb.Keys.id.N);
  }
}

/** It observes the idle tenants without waking them. */
function checkStreams({ references }) {
  for (const [name, ids] of streamed) {
    const expected = Object.values(references[name].tables).flatMap(({ items }) => Object.keys(items));
    checkEqual([...ids].sort().join(), expected.sort().join(), `stream: the list of the items of ${name}`);
  }
}

const turnsOf = (names, action, version, more) =>
  names.map((name) => ({ name, action, release: releaseOf(version), isAtomic: true, runsOnce: true, ...more }));

export async function playFleet(world) {
  const tick = (turns, ticks) => world.tick(turns, ticks).then(() => checkStreams(world));
  await tick(turnsOf([...ACTIVE, ...IDLE], 'visit', 1));
  for (const version of [2, 3, 2, 4])
    await tick([...turnsOf(ACTIVE, 'visit', version, { isLast: version === 4 }), ...turnsOf(IDLE, 'idle', version)]);

  await tick(turnsOf(IDLE, 'idle', 4), LAST_EXPIRY_TICKS);
  for (let round = 0; round < CLEANUP.rounds; round += 1) await tick(turnsOf(IDLE, 'idle', 4), CLEANUP.ticks);
  const awake = IDLE.filter((name) => world.deployment.alarmOf(name) !== undefined);
  check(awake.length === 0, `alarms: they have not ended in ${awake}`);
  await tick(turnsOf(IDLE, 'visit', 4, { isLast: true }));
}
