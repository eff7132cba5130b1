// Checks the archive's guarantees after each step. A failure begins with the name of the guarantee:
//
//   restorable   the times and the backups that a database reports restore exactly, and a loss is reported
//   retention    no history ends or shrinks before its own period allows that, a destroyed one does end, and its ancestors that stay are named
//   conflict     a lost directory does not open, a duplicated or diverged database is critical, and no restore guesses its history
//   names        the bucket and the key suffice to find a tenant, and without the key its name is unreadable
//   false alarm  every problem has a cause

import { isDeepStrictEqual } from 'node:util';
import { host } from '../../model/host.mjs';
import { statesAt } from './history.mjs';
import { DAY_MS, itemsOf, TENANT } from './world.mjs';

export function check(holds, message) {
  if (!holds) throw new Error(message);
}

export function checkItems({ items, error }, states, subject) {
  if (error) throw new Error(`${subject} fails: ${error}`, { cause: error });
  if (states.some((state) => isDeepStrictEqual(state.items, items))) return;
  throw new Error(`${subject} has ${JSON.stringify(items)}, not ${states.map((state) => JSON.stringify(state.items))}`);
}

export const pointOf = ({ id, incarnation }, at) => ({ from: id, incarnation, at });

const isInGap = ({ gaps }, time) => gaps.some(({ from, to }) => from <= time && time < to);
const covers = (window, time) => window.from <= time && time <= window.to && !isInGap(window, time);
const hasProblem = ({ problems }, code) => problems.some((problem) => problem.code === code);

/** Without `flushes`, the databases must have checked the bucket by themselves. `isThorough` restores every time instead of a sample. */
export async function audit(world, { flushes = true, isThorough = false } = {}) {
  const sample = (all) => (isThorough || all.length === 0 ? all : [world.random.pick(all)]);
  // Each must see what the other has uploaded.
  for (const { server } of flushes ? [...world.sites, ...world.sites.slice(0, -1)] : [])
    await server.db
      .flushArchive()
      .catch((error) => check((error.cause ?? error).reason === 'taken', `a flush fails: ${error}`));
  for (const site of world.sites) await observe(world, site);
  for (const site of world.sites) {
    checkProblems(world, site.history, site.status);
    if (site.isStopped) continue;
    await checkWindow(world, site, sample);
    await checkBackups(world, site);
  }
  const undisputed = world.sites.filter(({ status }) => status.state !== 'critical');
  const [first, second = first] = undisputed.map(({ history }) => history);
  check(
    first === second || first.maySupersede(second) || second.maySupersede(first),
    'conflict: neither of two databases is critical',
  );
  const live = world.historiesOf().filter(({ fate, mayBeLive }) => fate === 'live' || mayBeLive);
  for (const history of live) history.hasOverlapped ||= live.length > 1;
  // Of two with the same items, a restore may read either.
  const hasTwin = first && live.some((other) => other !== first && isDeepStrictEqual(other.items, first.items));
  if (world.sites.length > 0) world.current = first === second && first?.fate === 'live' && !hasTwin ? first : undefined;
  if (isThorough || world.histories.length > 1) await checkDefault(world);
  for (const history of sample(world.histories.filter(({ isKept }) => isKept))) {
    for (const at of sample([undefined, ...history.times])) {
      const states = statesAt(history.states, at ?? Date.now());
      checkItems(await world.rehearse(pointOf(history, at)), states, `retention: ${history.incarnation} at ${at ?? 'its end'}`);
    }
  }
}

/** Reads the status, and learns which of two copies has continued their history. */
export async function observe(world, site) {
  const { server, history, states } = site;
  site.status = await server.db.status();
  if (hasProblem(site.status, 'archiveGap')) {
    // The repair follows the check.
    await host.sleep(30_000);
    site.status = await server.db.status();
  }
  const { archive, problems } = site.status;
  world.log(`  status ${JSON.stringify([archive, ...problems.map(({ code }) => code)])}`);
  for (const { code } of problems) world.count(code);
  const wasStopped = site.isStopped;
  site.isStopped = hasProblem(site.status, 'archiveStopped');
  if (site.isStopped && !wasStopped) history.stoppedCopies += 1;
  history.incarnation ??= archive?.incarnation;
  if (history.fate !== 'live') {
    history.mayBeLive = true;
    history.isDamaged ||= !history.isKept;
  }
  // Only a copy was destroyed.
  if (history.fate === 'destroyed' && !history.heirs.some(({ isFork }) => isFork) && !wasStopped) history.revive();
  const continues = history.states.every((state, at) => state === states[at]);
  // A rollback that undoes no write stops only the shards whose metadata it changes. The others continue the same history.
  if (site.isStopped && continues && site.status.shards.length > 1 && states.length > history.states.length)
    history.isDamaged = true;
  if (site.isStopped) return;
  check(continues || history.isDamaged, 'conflict: a database that has diverged from its archive is not stopped');
  history.preserve();
  // An unchanged successor raises no alarm, but it still ends its source.
  const mayHaveSuccessor = world
    .historiesOf()
    .some((other) => other !== history && other.isUnchanged && (other.fate === 'live' || other.mayBeLive));
  if (history.states.at(-1) !== states.at(-1) || !(hasProblem(site.status, 'archiveConflict') || mayHaveSuccessor))
    history.revive();
  history.states = states;
}

export function checkProblems(world, own, status) {
  const all = world.historiesOf(own.id);
  const others = all.filter((other) => other !== own);
  const isDamaged = all.some((history) => history.isDamaged);
  const causes = {
    archiveConflict: others.some(({ fate, mayBeLive }) => fate === 'live' || mayBeLive) || (isDamaged && others.length > 0),
    archiveStopped: own.isShared,
    archiveGap: isDamaged,
    previousKey: world.keys?.length > 1,
  };
  for (const { code, message } of status.problems) check(causes[code], `false alarm: ${code}: ${message}`);
  const rival = others.find((other) => other.fate === 'live' && other.isKept && !own.maySupersede(other));
  check(!rival || status.state === 'critical', `conflict: the status is not critical beside ${rival?.incarnation}`);
}

async function checkWindow(world, site, sample) {
  const { history, states, status, window: previous } = site;
  const window = status.archive;
  check(window !== undefined, 'restorable: the status has no window');
  check(window.incarnation === history.incarnation, 'the incarnation has changed by itself');
  check(Date.now() - window.checkedAt < DAY_MS + 60_000, 'restorable: the last check is over a day old');
  site.window = window;
  for (const time of history.times.filter((one) => !covers(window, Math.min(one, window.to)))) {
    check(history.isDamaged, `retention: the window lacks ${time}`);
    const isNew = previous !== undefined && covers(previous, time);
    check(!isNew || hasProblem(status, 'archiveGap'), `restorable: the loss of ${time} is not reported`);
  }
  const usesPreviousKey = status.shards.some((shard) => shard.usesPreviousKey);
  const keys = world.keys?.slice(0, 1);
  const edges = [window.from, window.to, ...window.gaps.flatMap(({ from, to }) => [from - 1, to])];
  const times = [...new Set([...edges, ...history.times])].filter((time) => covers(window, time));
  for (const at of sample([undefined, ...times])) {
    const expected = statesAt(states, at ?? Date.now());
    checkItems(await world.rehearse(pointOf(history, at), keys), expected, `restorable: the restore to ${at ?? 'the end'}`);
  }
  for (const other of world.keys?.length > 1 && !usesPreviousKey ? world.historiesOf(history.id) : []) {
    if (other !== history && other.isKept && other.backups.length > 0)
      checkItems(await world.rehearse(pointOf(other), keys), [other], 'restorable: without the previous keys, a history');
  }
}

/** Before a flush, the window must end where the slowest shard's uploads do. */
export async function checkWindowEnd(world, { server, history, states }) {
  const { archive } = await server.db.status();
  if (history.isShared || archive === undefined || !covers(archive, archive.to)) return;
  const restored = await world.rehearse(pointOf(history, archive.to));
  checkItems(restored, statesAt(states, archive.to), `restorable: before a flush, the restore to ${archive.to}`);
}

async function listedBackups({ server }) {
  return (await server.db.listBackups({})).BackupSummaries.map(({ BackupArn }) => BackupArn);
}

async function checkBackups(world, site) {
  const kept = world.historiesOf(site.history.id).flatMap(({ isKept, backups }) => (isKept ? backups : []));
  const listed = kept.length === 0 ? [] : await listedBackups(site);
  for (const { arn } of kept) check(listed.includes(arn), `retention: ${arn} is not listed`);
}

/** It writes to the database, so it is not part of {@link audit}. */
export async function restoreBackups(world, site) {
  const [{ db }, listed, TableName] = [site.server, await listedBackups(site), 'Restored'];
  const restore = async (BackupArn) => {
    await db.restoreTableFromBackup({ BackupArn, TargetTableName: TableName });
    while ((await db.describeTable({ TableName })).Table.TableStatus === 'CREATING') await host.sleep(5_000);
    const items = await itemsOf(db, TableName);
    await db.deleteTable({ TableName });
    await host.sleep(5_000);
    return { items };
  };
  for (const history of world.histories) {
    for (const backup of history.backups.filter(({ arn }) => listed.includes(arn))) {
      world.count('restored backups');
      const restored = await restore(backup.arn).catch((error) => ({ error }));
      // Retention may have erased a history that is past its period since the listing.
      if (restored.error && history.mayHaveExpired && !(await listedBackups(site)).includes(backup.arn)) continue;
      checkItems(restored, [backup], `restorable: ${backup.arn}`);
    }
  }
}

/** `refusal` is the error of a start on an empty storage. An object always starts. */
export function checkCreation(world, refusal) {
  const all = world.deployment.isDirectory ? world.historiesOf() : [];
  const hidden = all.find(({ fate, isKept }) => fate === 'live' && isKept);
  check(refusal || !hidden, `conflict: an empty database opens beside ${hidden?.incarnation}`);
  const hasCause = all.some(({ fate, mayBeLive, isDamaged }) => fate === 'live' || mayBeLive || isDamaged);
  check(!refusal || hasCause, `false alarm: ${refusal}`);
}

/** A restore that names no incarnation. */
async function checkDefault(world) {
  const [all, { current, sites }] = [world.historiesOf(), world];
  const restored = await world.rehearse({ from: world.deployment.id });
  if (current && (current.isKept || sites.length > 0)) checkItems(restored, [current], 'restorable: the default restore');
  const isRefused = /several histories/.test(restored.error?.message);
  if (isRefused) world.count('refused restores');
  if (restored.error && !isRefused) return;
  const isRead = (history) => isDeepStrictEqual(history.items, restored.items);
  const isSuperseded = (history) =>
    all.some((other) => other !== history && (isRefused || isRead(other)) && other.maySupersede(history));
  for (const history of all.filter((one) => one.fate === 'live' && one.isKept && !isSuperseded(one))) {
    const isNamed = isRefused ? restored.error.message.includes(history.incarnation) : isRead(history);
    check(isNamed, `conflict: a restore passes over ${history.incarnation}`);
  }
  const isChain = all.every(
    (one, at) =>
      !one.isDamaged &&
      !one.mayBeLive &&
      (at === all.length - 1 || (one.fate === 'replaced' && one.heirs.includes(all[at + 1]))),
  );
  const namesRollback = all.at(-1)?.stoppedCopies > 0 && /^.* was rolled back.*$/.test(restored.warnings);
  // The deleted one may have been a rehearsal.
  const namesDeletion = isRefused && all.length > 1 && all.at(-1).fate !== 'live';
  const output = isRefused ? restored.error.message : restored.warnings;
  check(!isChain || namesRollback || namesDeletion || output === '', `false alarm: ${output}`);
}

/** Within a day of a check, watching a database is free. */
export async function checkIdleStatus({ bucket }, { server }) {
  await server.db.status();
  const { calls } = bucket;
  await server.db.status();
  check(bucket.calls === calls, 'restorable: status() calls the bucket again');
}

export async function checkNames(world) {
  const { bucket, deployment, histories, keys } = world;
  for (const [key, value] of keys && !deployment.isDirectory ? bucket.values : [])
    check(!key.includes(TENANT) && !Buffer.from(value).includes(TENANT), `names: ${key} has the name in plaintext`);
  if (histories.some(({ isDamaged }) => isDamaged)) return;
  const rows = (await world.command('list', '--json')).map((line) => JSON.parse(line));
  for (const { incarnation } of histories.filter(({ isKept }) => isKept)) {
    const row = rows.find((listed) => listed.incarnation === incarnation);
    check(row && (keys || deployment.isDirectory || row.name === TENANT), `names: the list lacks ${incarnation} or its name`);
  }
}

export function checkLeftovers(histories, output, subject) {
  for (const { incarnation } of histories.filter(({ isLeftover }) => isLeftover))
    check(
      output.includes(incarnation) && output.includes('archive remove'),
      `retention: ${subject} does not name ${incarnation}`,
    );
}

/** After all periods have passed, and retention has run. */
export function checkExpiry(world) {
  for (const { id, incarnation, mustExpire, fate } of world.histories) {
    const isCertain = world
      .historiesOf(id)
      .every((other) => !other.isDamaged && !other.mayBeLive && (other.fate !== 'erased' || fate === 'erased'));
    if (!isCertain || !(fate === 'erased' || mustExpire)) continue;
    world.count('expired histories');
    // That includes the incarnations of interrupted steps.
    const isAll = world.historiesOf(id).every((other) => other.mustExpire);
    const left = world.bucket.keys.find((key) => key.includes(isAll ? `${id}/` : incarnation));
    check(left === undefined, `retention: ${left} is left of a history that was ${fate}`);
  }
}
