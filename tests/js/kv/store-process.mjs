// A process with a store on a directory, which executes the calls of the model until it is killed. Usage: store-process.mjs DIRECTORY

import { openKv } from 'snowglobe/kv';
import { perform } from './perform.mjs';

const kv = openKv({ storage: { directory: process.argv[2] } });
process.on('message', async ({ id, call }) => process.send({ id, result: await perform(kv, call) }));
await kv.get('ready');
process.send({ id: 'ready' });
