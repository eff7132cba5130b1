// `exiting.mjs FOLDER MODE` writes to an archived directory, and ends without `close()`.

import process from 'node:process';
import { Snowglobe } from 'snowglobe';

const [folder, mode] = process.argv.slice(2);
const TableName = 'Things';
const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const call = { down: () => Promise.reject(new Error('offline')), hanging: () => new Promise(() => {}) }[mode];
let isOpen = false;
/** The creation of the database needs an empty bucket that works. */
const afterOpening = (result) => async () => (isOpen ? call() : result);
const bucket = call && {
  get: call,
  put: call,
  delete: call,
  list: afterOpening([]),
  create: afterOpening(true),
  batch: afterOpening(),
};

const db = await Snowglobe.open({
  storage: { directory: `${folder}/data`, followers: mode === 'followers' },
  archive: { storage: bucket ?? { directory: `${folder}/archive` }, intervalMs: 3_600_000 },
  durability: mode === 'relaxed' ? 'relaxed' : 'strict',
  template,
});
isOpen = true;
const put = (id) => db.documentClient().put({ TableName, Item: { id } });
await put(1);
if (mode === 'exit') process.exit(0);
process.once('beforeExit', () => put(2));
