// The baseline of files.mjs: `node files-sqlite.mjs FILE DATABASE` streams JSON Lines or CSV into `node:sqlite`, in one transaction.

import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { DatabaseSync } from 'node:sqlite';

const [file, path] = process.argv.slice(2);
const database = new DatabaseSync(path);
database.exec('CREATE TABLE items (id TEXT PRIMARY KEY, item TEXT)');
const insert = database.prepare('INSERT INTO items VALUES (?, ?)');
database.exec('BEGIN');
if (file.endsWith('.csv')) {
  const { parse } = await import('csv-parse');
  for await (const row of createReadStream(file).pipe(parse({ columns: true }))) insert.run(row.id, JSON.stringify(row));
} else {
  for await (const line of createInterface({ input: createReadStream(file) })) {
    const item = JSON.parse(line);
    insert.run(item.id, JSON.stringify(item));
  }
}
database.exec('COMMIT');
database.close();
