// `snowglobe archive list`, `verify` and `prune`. They use only the archive, and may run beside its databases.
import { parseArgs } from 'node:util';
import { openBucket } from '../../../api/archive-bucket.js';
import type { StorageError } from '../../../base/storage-error.js';
import { Archive } from '../../../database/archive/archive.js';
import type { ArchiveBucket } from '../../../database/archive/bucket.js';
import { listArchives } from '../../../database/archive/discovery.js';
import { isoTime } from '../../../database/archive/errors.js';
import { prune } from '../../../database/archive/retention.js';
import type { ArchiveId } from '../../../database/archive/types.js';
import { verifyArchive } from '../../../database/archive/verification.js';
import { keyHelp, keyOptions, readKeys } from '../keys.js';
import { Progress } from '../progress.js';
import { count, integer, UsageError } from '../usage.js';
import { DAYS_MAX, existingArchive, locationHelp } from './location.js';

const help = `Usage: snowglobe archive list|verify|prune --archive URL [options]

  list    show each database, the times that can be restored, and gaps
  verify  check all checksums, and that no value is missing. With a key, also decrypt each value
  prune   delete what is older than the retention period, except backups and the latest state

  --archive URL    ${locationHelp}
  --from ID        only this database (default: all)
  --json           for list: print one JSON object per line
  --key-file FILE  for verify: ${keyHelp}
  --days N         for prune: the retention period (default: each database's own)
  -h, --help       show this help
`;

export async function archiveCommand(args: string[]): Promise<void> {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      ...keyOptions,
      archive: { type: 'string' },
      from: { type: 'string' },
      json: { type: 'boolean' },
      days: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) return void process.stdout.write(help);
  const command = positionals.join(' ');
  if (!['list', 'verify', 'prune'].includes(command))
    throw new UsageError('Expected one of list, verify and prune, with --archive URL');
  if (values.json && command !== 'list') throw new UsageError('--json applies only to list');
  if (values.days !== undefined && command !== 'prune') throw new UsageError('--days applies only to prune');
  const days = values.days === undefined ? undefined : integer('--days', values.days, DAYS_MAX, 1);
  const { encryptionKey } = command === 'verify' ? await readKeys(values) : {};
  const bucket = openBucket(await existingArchive(values.archive));
  const ids = await listArchives(bucket, values.from);
  if (ids.length === 0) {
    const message = `${values.archive} has no archived database${values.from === undefined ? '' : ` "${values.from}"`}`;
    // A scheduled check must not pass on the wrong bucket.
    if (command === 'verify' || values.from !== undefined) throw new Error(message);
    return console.error(message);
  }
  if (command === 'prune')
    return forEach([...new Set(ids.map(({ source }) => source))], (source) => pruneOne(bucket, source, days));
  const archiveOf = (id: ArchiveId) => new Archive(bucket, id, encryptionKey);
  await forEach(ids, (id) => (command === 'list' ? list(archiveOf(id), values.json) : verify(archiveOf(id))));
  if (command === 'verify') console.log('No problems found');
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

async function list(archive: Archive, asJson = false): Promise<void> {
  const [window, destroyedAt, shards, backups] = await Promise.all([
    archive.window(),
    archive.destroyedAt(),
    archive.shards(),
    archive.backupNames(),
  ]);
  const row = {
    id: archive.id.source,
    incarnation: archive.id.incarnation,
    earliest: window && isoTime(window.earliest),
    latest: window && isoTime(window.latest),
    gaps: (window?.gaps ?? []).map(({ from, to }) => ({ from: isoTime(from), to: isoTime(to) })),
    shards: shards.length,
    backups: backups.length,
    destroyed: destroyedAt === undefined ? undefined : isoTime(destroyedAt),
  };
  if (asJson) return console.log(JSON.stringify(row));
  console.log(`${titleOf(archive.id)}: ${count(row.shards, 'shard')}, ${count(row.backups, 'backup')}`);
  console.log(
    window ? `  restorable from ${row.earliest} to ${row.latest}` : '  not restorable: the first upload is incomplete',
  );
  for (const { from, to } of row.gaps) console.log(`  gap from ${from} to ${to}`);
  if (row.destroyed !== undefined) console.log(`  destroyed at ${row.destroyed}`);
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
  const { deleted } = await prune(bucket, source, { now: Date.now(), days });
  console.log(`${source}: deleted ${count(deleted, 'value')}`);
}
