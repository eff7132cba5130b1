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
const bucket = call && { get: call, list: call, put: call, create: call, delete: call, batch: call };

const db = await Snowglobe.open({
  storage: { directory: `${folder}/data`, followers: mode === 'followers' },
  archive: { storage: bucket ?? { directory: `${folder}/archive` }, intervalMs: 3_600_000 },
  durability: mode === 'relaxed' ? 'relaxed' : 'strict',
  template,
});
const put = (id) => db.documentClient().put({ TableName, Item: { id } });
await put(1);
if (mode === 'exit') process.exit(0);
process.once('beforeExit', () => put(2));
