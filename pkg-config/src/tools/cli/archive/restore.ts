// `snowglobe restore`: creates a database in a directory from an archive.
import { parseArgs } from 'node:util';
import { type RestoreProgress, Snowglobe } from 'snowglobe';
import type { ArchiveBucket } from '../../../database/archive/bucket.js';
import type { Offer } from '../../../database/archive/contenders.js';
import { isoTime } from '../../../database/archive/errors.js';
import { listArchives } from '../../../database/archive/histories.js';
import { withRetries } from '../../../database/archive/restores.js';
import { commandsFor, isObjectId } from '../../../deployments/archive/advice.js';
import { openBucket } from '../../../deployments/archive/bucket.js';
import { DEFAULT_NAME } from '../../../hosts/directory/database-names.js';
import { archiveTopic, encryptionTopic } from '../help-topics.js';
import { keyHelp, keyOptions, readKeys } from '../keys.js';
import { Progress } from '../progress.js';
import { count, UsageError } from '../usage.js';
import { program } from './advice.js';
import { existingArchive, locationHelp } from './location.js';
import { parseTime } from './time.js';

const NAMES_SHOWN = 10;

const help = `Usage: snowglobe restore --archive URL --data DIR [options]

Restore all tables of an archived database. It never overwrites data, and only reads the archive.
Rerun the same command to resume an interrupted restore. It prints the time of the last commit.

  --archive URL     ${locationHelp}
  --from ID         the source's ID or name, as 'snowglobe archive list' shows it (default: the only one)
  --at TIME         'latest' (the default), ISO 8601 with a zone, such as 2026-03-01T14:30:00Z,
                    or Unix seconds or milliseconds
  --incarnation ID  selects one history of the source. It is required if several are live
  --occurrence N    selects among the states at a time that a jump of the clock has repeated
  --data DIR        the directory of the new database, which must have no items
  --name NAME       its name within the directory (default: the source's, or snowglobe for a Durable Object)
  --key-file FILE   ${keyHelp}
  --no-compression  write uncompressed data
  -h, --help        show this help

If there are several keys, the first encrypts the new database.

${archiveTopic}
${encryptionTopic}`;

export async function restoreCommand(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      ...keyOptions,
      archive: { type: 'string' },
      from: { type: 'string' },
      at: { type: 'string', default: 'latest' },
      incarnation: { type: 'string' },
      occurrence: { type: 'string' },
      data: { type: 'string' },
      name: { type: 'string' },
      'no-compression': { type: 'boolean' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) return void process.stdout.write(help);
  const { data, incarnation } = values;
  const occurrence = values.occurrence === undefined ? undefined : Number(values.occurrence);
  if (!data) throw new UsageError('--data is required');
  const at = parseTime(values.at);
  const options = { storage: { directory: data }, compression: !values['no-compression'], ...(await readKeys(values)) };
  const archive = { storage: await existingArchive(values.archive) };
  const from = values.from ?? (await onlyDatabase(openBucket(archive.storage), values.archive!));
  const name = values.name ?? (await nameOf(openBucket(archive.storage), from));
  const bar = new Progress('Restoring');
  let state: string | undefined;
  const onProgress = (job: RestoreProgress): void => {
    if (state === undefined) {
      state = `${job.from} as of ${isoTime(job.at)}`;
      console.error(`Restoring ${state}${job.progress > 0 ? `, resuming at ${Math.floor(job.progress * 100)} %` : ''}`);
    }
    bar.show(undefined, job.progress);
  };
  const db = await Snowglobe.restore(
    { archive, from, at, incarnation, occurrence, onProgress },
    { ...options, name, archive: false },
  )
    .catch((error) => Promise.reject(withCommands(error, from, args)))
    .finally(() => bar.end());
  await db.close();
  console.log(`Restored ${state} to ${data}`);
  if (name !== from) console.log(`Its name is now "${name}". Open it with that name, or restore again with --name.`);
  console.log(
    'TTL is off in the restored tables. If one had it, call UpdateTimeToLive: for openKv(), db.updateTimeToLive(kvTable).',
  );
}

/** An object's ID, or the name of its tenant, would be an unexpected name in a directory. */
async function nameOf(bucket: ArchiveBucket, from: string): Promise<string> {
  return isObjectId(from) || (await withRetries(() => listArchives(bucket, from))).length === 0 ? DEFAULT_NAME : from;
}

function withCommands(error: Error & { offers?: Offer[] }, from: string, args: readonly string[]): Error {
  if (error.offers === undefined) return error;
  const commands = commandsFor(error.offers, [...program(), 'restore', ...args]);
  return new Error(`nothing was restored, because "${from}" has several histories. Run one of these:\n${commands}`);
}

async function onlyDatabase(bucket: ArchiveBucket, location: string): Promise<string> {
  const names = [...new Set((await listArchives(bucket)).map(({ source }) => source))];
  if (names.length === 0) throw new Error(`${location} has no archived database`);
  if (names.length === 1) return names[0]!;
  const shown = names.length > NAMES_SHOWN ? "see 'snowglobe archive list'" : names.join(', ');
  throw new UsageError(`--from is required, because the archive has ${count(names.length, 'database')}: ${shown}`);
}
