// The commands of `snowglobe archive`. They use only the archive, and may run beside its databases.
import { parseArgs } from 'node:util';
import { StorageError } from '../../../base/storage-error.js';
import { Archive } from '../../../database/archive/archive.js';
import type { ArchiveBucket } from '../../../database/archive/bucket.js';
import { leftoverNotice } from '../../../database/archive/errors.js';
import { chooseHistory, type History, listArchives, readHistories } from '../../../database/archive/histories.js';
import { pruneLease } from '../../../database/archive/lease-log.js';
import { findNamed } from '../../../database/archive/names.js';
import { prune, removeHistory } from '../../../database/archive/retention.js';
import { withoutSuperseded } from '../../../database/archive/rivals.js';
import type { ArchiveId } from '../../../database/archive/types.js';
import { verifyArchive } from '../../../database/archive/verification.js';
import { openBucket } from '../../../deployments/archive/bucket.js';
import { archiveTopic } from '../help-topics.js';
import { keyHelp, keyOptions, readKeys } from '../keys.js';
import { Progress } from '../progress.js';
import { count, integer, UsageError } from '../usage.js';
import { listRows, rowLines, UNRESTORABLE } from './list.js';
import { DAYS_MAX, existingArchive, locationHelp } from './location.js';

const COMMANDS = ['list', 'verify', 'prune', 'choose', 'remove'];
/** The databases that `list` reads at once. */
const CONCURRENT_SOURCES = 48;

const help = `Usage: snowglobe archive ${COMMANDS.join('|')} --archive URL [options]

Inspect or maintain an archive, also while its databases are running. An incarnation is one
history of a database: see docs/reference/archive.md.

  list    check each incarnation, and show its name, state, last upload, restorable times and verdict.
          It needs a key only for encrypted names
  verify  check all checksums, and that no value is missing. With a key, also decrypt each value
  prune   apply the retention period, and name the ancestors of deleted databases that stay.
          What leaves the window is deleted by a run at least 12 hours later
  choose  make one incarnation the history of its database. The others stay restorable
  remove  erase one incarnation with its backups. If it was live, those that it replaced are live again

  --archive URL     ${locationHelp}
  --from ID         only this database (default: all). For list and verify, also a name
  --incarnation ID  for choose and remove: as list shows it
  --force           for remove: also if it is the only live incarnation
  --json            for list: print a line of JSON for each incarnation
  --key-file FILE   for list and verify: ${keyHelp}
  --days N          for prune: the retention period (default: each incarnation's own)
  -h, --help        show this help

'verify' exits with 1 on damage or an empty archive. 'list' exits with 1 if the latest state of a live
incarnation lacks objects. For other problems, alert on its 'verdict': 'ok', 'warning' or 'critical'.

The fields of --json are 'id', 'name' (null without its key), 'incarnation', 'state', 'origin', 'parent',
'verdict', 'problems', 'lastUpload', 'earliest', 'latest', 'gaps', 'shards', 'backups' and 'destroyed'.

${archiveTopic}`;

export async function archiveCommand(args: string[]): Promise<void> {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      ...keyOptions,
      archive: { type: 'string' },
      from: { type: 'string' },
      incarnation: { type: 'string' },
      force: { type: 'boolean' },
      json: { type: 'boolean' },
      days: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) return void process.stdout.write(help);
  const command = positionals.join(' ');
  if (!COMMANDS.includes(command)) throw new UsageError(`Expected one of ${COMMANDS.join(', ')}, with --archive URL`);
  const { incarnation } = values;
  if (['choose', 'remove'].includes(command) !== (incarnation !== undefined))
    throw new UsageError('--incarnation is required for choose and remove, and applies only to them');
  if (values.force && command !== 'remove') throw new UsageError('--force applies only to remove');
  if (values.json && command !== 'list') throw new UsageError('--json applies only to list');
  if (values.days !== undefined && command !== 'prune') throw new UsageError('--days applies only to prune');
  const days = values.days === undefined ? undefined : integer('--days', values.days, DAYS_MAX, 1);
  const isReading = command === 'verify' || command === 'list';
  // `list` needs no key, so a variable that is meant for other commands must not fail it.
  const tolerate = (error: unknown) =>
    command === 'list' && values['key-file'] === undefined ? undefined : Promise.reject(error);
  const encryptionKey = isReading ? (await readKeys(values).catch(tolerate))?.encryptionKey : undefined;
  const bucket = openBucket(await existingArchive(values.archive));
  const ids = await listArchives(bucket, values.from);
  if (ids.length === 0 && values.from !== undefined && isReading) {
    for (const source of (await findNamed(bucket, values.from, encryptionKey)).sources)
      ids.push(...(await listArchives(bucket, source)));
  }
  if (incarnation !== undefined) return changeHistory(bucket, ids, incarnation, command, values.force);
  if (ids.length === 0) {
    const message = `${values.archive} has no archived database${values.from === undefined ? '' : ` "${values.from}"`}`;
    // A scheduled check must not pass on the wrong bucket.
    if (command === 'verify' || values.from !== undefined) throw new Error(message);
    return console.error(message);
  }
  if (command === 'prune')
    return forEach([...new Set(ids.map(({ source }) => source))], (source) => pruneOne(bucket, source, days));
  if (command === 'list') return list(bucket, ids, encryptionKey, values.json);
  await forEach(ids, (id) => verify(new Archive(bucket, id, encryptionKey)));
  console.log('No problems found');
}

async function changeHistory(
  bucket: ArchiveBucket,
  ids: readonly ArchiveId[],
  incarnation: string,
  command: string,
  force = false,
) {
  const [id, ...copies] = ids.filter((listed) => listed.incarnation === incarnation);
  if (id === undefined) throw new Error(`there is no incarnation "${incarnation}": see 'snowglobe archive list'`);
  if (copies.length > 0) throw new UsageError('--from is required, because several databases have that incarnation');
  const all = await readHistories(bucket, await listArchives(bucket, id.source));
  const history = all.find((other) => other.incarnation === incarnation)!;
  if (command === 'choose') {
    if (history.isErasing || !history.isComplete) throw new Error(`${titleOf(id)} is incomplete, so it cannot be chosen`);
    const replaced = await chooseHistory(history, all, Date.now());
    console.log(`${titleOf(id)}: chosen`);
    for (const other of replaced)
      console.log(`  replaced ${other.incarnation}. Stop its database: an upload makes it live again`);
    return;
  }
  const live = (await withoutSuperseded(all)).filter(({ ending, hasItems }) => ending === undefined && hasItems);
  if (!force && live.length === 1 && live[0] === history)
    throw new Error(`${titleOf(id)} is the only live history of its database. Pass --force to erase it`);
  console.log(`${titleOf(id)}: deleted ${count((await removeHistory(history, all)).deleted, 'value')}`);
}

/** A problem of one database does not stop the others. A failure of the bucket does. */
async function forEach<Item>(items: readonly Item[], run: (item: Item) => Promise<void>): Promise<void> {
  let failures = 0;
  for (const item of items) {
    await run(item).catch((error: StorageError) => {
      if (!['damaged', 'key', 'newer'].includes(error.reason)) throw error;
      console.error(`snowglobe: ${error.message}`);
      failures += 1;
    });
  }
  if (failures > 0) throw new Error(`found problems in ${failures} of ${count(items.length, 'archive')}`);
}

const titleOf = ({ source, incarnation }: ArchiveId): string => `${source} (incarnation ${incarnation})`;

async function list(
  bucket: ArchiveBucket,
  ids: readonly ArchiveId[],
  keys: Uint8Array[] | undefined,
  asJson = false,
): Promise<void> {
  const bySource = new Map<string, ArchiveId[]>();
  for (const id of ids) bySource.set(id.source, [...(bySource.get(id.source) ?? []), id]);
  const unread = [...bySource.values()].reverse();
  const reading: ReturnType<typeof listRows>[] = [];
  await forEach([...bySource.keys()], async (source) => {
    while (unread.length > 0 && reading.length < CONCURRENT_SOURCES) {
      reading.push(listRows(bucket, unread.pop()!, keys));
      // It is reported in its turn.
      reading.at(-1)!.catch(() => {});
    }
    const rows = await reading.shift()!;
    for (const row of rows) console.log(asJson ? JSON.stringify(row) : rowLines(row).join('\n'));
    if (rows.some(({ problems, state }) => state === 'live' && problems.includes(UNRESTORABLE)))
      throw new StorageError('damaged', `${source}: ${UNRESTORABLE}. 'snowglobe archive verify' names the missing values`);
  });
}

async function verify(archive: Archive): Promise<void> {
  const progress = new Progress(archive.id.source);
  const { values, bytes, problems } = await verifyArchive(archive, ({ done, total }) =>
    progress.show(done, done / total, 'value'),
  ).finally(() => progress.end());
  console.log(`${titleOf(archive.id)}: checked ${count(values, 'value')}, ${count(bytes, 'byte')}`);
  for (const { message } of problems) console.log(`  ${message}`);
  if (problems.length > 0) throw await archive.explain(problems[0]);
}

async function pruneOne(bucket: ArchiveBucket, source: string, days: number | undefined): Promise<void> {
  const onLeftovers = (leftovers: readonly History[]): void => {
    if (leftovers.length > 0) console.log(`${source}: ${leftoverNotice(source, leftovers)}`);
  };
  const { deleted } = await prune(bucket, source, { now: Date.now(), days, onLeftovers });
  await pruneLease(bucket, source);
  console.log(`${source}: deleted ${count(deleted, 'value')}`);
}
