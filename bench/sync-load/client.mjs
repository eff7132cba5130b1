// A process that loads a replica into a directory, and sends the CPU time that this took.

import { openReplica } from 'snowglobe/sync';
import { checkCount, load, template } from './table.mjs';

const { count, ...options } = JSON.parse(process.argv[2]);
const db = await openReplica({ ...options, template, user: 'ada', auto: false });
const start = process.cpuUsage();
await load(db, count);
const { user, system } = process.cpuUsage(start);
await checkCount(db, count);
await db.close();
process.send(user + system, () => process.exit());
