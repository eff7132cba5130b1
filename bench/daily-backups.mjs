// The storage of a directory with 30 daily backups: `node bench/daily-backups.mjs [MB] [DAYS]`. It prints a line every ten days.

import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Snowglobe } from 'snowglobe';
import { DailyBackups } from '../tests/support/daily-backups.mjs';

const ITEM_BYTES = 10_000;
const [megabytes = 100, days = 100] = process.argv.slice(2).map(Number);
const directory = mkdtempSync(join(tmpdir(), 'snowglobe-backups-'));
const app = new DailyBackups({ storage: { directory } }, (megabytes * 1e6) / ITEM_BYTES, ITEM_BYTES);

function files() {
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = entries.map(({ parentPath, name }) => join(parentPath, name)).sort();
  return paths.map((path) => ({ path, bytes: statSync(path).size }));
}

const largest = { ratio: 0, catalogBytes: 0, files: 0 };
try {
  while (app.day < days) {
    await app.liveADay(Snowglobe);
    const stored = files();
    const ratio = stored.reduce((sum, { bytes }) => sum + bytes, 0) / app.distinctBytes;
    // A checkpoint writes its catalog last.
    const catalogBytes = stored.findLast(({ path }) => path.includes('segment')).bytes;
    for (const [name, value] of Object.entries({ ratio, catalogBytes, files: stored.length })) {
      largest[name] = Math.max(largest[name], value);
    }
    if (app.day % 10 > 0) continue;
    const { user, system } = process.cpuUsage();
    console.log(
      `day ${app.day}: ${ratio.toFixed(2)} times the distinct data; so far at most ${largest.ratio.toFixed(2)} times, ` +
        `${Math.round(largest.catalogBytes / 1e3)} KB of catalog and ${largest.files} files; ${Math.round((user + system) / 1e6)} s of CPU`,
    );
  }
  const wrong = await app.wrongItems(Snowglobe, Math.min(days, 30) - 1);
  if (wrong.length > 0) throw new Error(`the oldest backup has ${wrong.length} wrong items`);
} finally {
  rmSync(directory, { recursive: true });
}
