// Directories that share one archive, on a clock that a test can advance.

import '../../support/tmpfs.mjs';
import { cp, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { load } from '../support/compiled.mjs';
import { temporaryDirectory } from '../support/layouts.mjs';
import { DAY_MS, Snowglobe } from './shipping-support.mjs';

const { archiveCommand } = await load('tools/cli/archive/commands.js');

export const { TableName } = ID_TABLE;

export const codes = async (db) => (await db.status()).problems.map(({ code }) => code);
export const incarnationOf = async (db) => (await db.status()).archive.incarnation;
export const backupsOf = async (db) => (await db.listBackups({})).BackupSummaries.length;
export const backUp = async (db) => (await db.createBackup({ TableName, BackupName: 'backup' })).BackupDetails;

export async function setUp(t, storage) {
  const opened = [];
  t.after(() => Promise.allSettled(opened.map((db) => db.close())));
  const root = await temporaryDirectory(t);
  const [bucket, logged, realNow] = [join(root, 'bucket'), [], Date.now];
  let [offset, id] = [0, 0];
  Date.now = () => realNow() + offset;
  t.after(() => (Date.now = realNow));
  for (const level of ['log', 'warn', 'error']) t.mock.method(console, level, (line) => logged.push(line));
  const archive = { storage: storage ?? { directory: bucket }, intervalMs: DAY_MS };
  const optionsOf = (name, { days, restoreIfEmpty, replaces, ...options } = {}) => ({
    storage: { directory: join(root, name) },
    archive: { ...archive, days, restoreIfEmpty, replaces },
    template: ID_TABLE,
    ...options,
  });
  const keep = (db) => opened.push(db) && db;
  const site = {
    logged,
    pathOf: (name) => join(root, name),
    pass: (ms) => (offset += ms),
    open: (name, options) => Snowglobe.open(optionsOf(name, options)).then(keep),
    /** A database that was created with another bucket gets the archive, whatever that has. */
    async create(name) {
      const other = new MemoryBucket();
      const db = await site.open(name, { archive: { storage: other }, template: undefined });
      // So it has uploaded nothing.
      other.create = () => Promise.reject(new Error('down'));
      await db.close();
    },
    /** Opens a database as a script without the option does, and puts so many items. */
    async withoutArchive(name, count) {
      await using db = await site.open(name, { archive: undefined });
      for (let n = 0; n < count; n += 1) await db.documentClient().put({ TableName, Item: { id: id++ } });
    },
    restore: (name, point, options) => Snowglobe.restore({ archive, ...point }, optionsOf(name, options)).then(keep),
    delete: (name) => Snowglobe.delete(optionsOf(name)),
    copy: (from, to) => cp(join(root, from), join(root, to), { recursive: true }),
    files: async (pattern) => (await readdir(bucket, { recursive: true })).filter((path) => pattern.test(path)).sort(),
    lose: (path) => rm(join(bucket, path), { recursive: true }),
    /** Returns a time after the writes. */
    async write(db, count = 1) {
      for (let n = 0; n < count; n += 1) await db.documentClient().put({ TableName, Item: { id: id++ } });
      await db.flushArchive();
      offset += 10_000;
      return Date.now() - 5_000;
    },
    /** A closed database with so many items. */
    async closed(name, count, options) {
      const db = await site.open(name, options);
      await site.write(db, count);
      return incarnationOf(db).finally(() => db.close());
    },
    async count(point, options) {
      const db = await Snowglobe.restore({ archive, ...point }, { storage: 'memory', ...options });
      return (await db.scan({ TableName }).finally(() => db.close())).Count;
    },
    async cli(...args) {
      logged.length = 0;
      await archiveCommand([...args, '--archive', bucket]);
      return logged.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line));
    },
    states: async () => (await site.cli('list', '--json')).map(({ state, verdict }) => `${state} ${verdict}`),
    async pruneAfter(days) {
      for (const ms of [days * DAY_MS, DAY_MS]) {
        offset += ms;
        await site.cli('prune');
      }
    },
  };
  return site;
}
