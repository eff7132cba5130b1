// What the benchmarks' Workers share.

import { Snowglobe } from 'snowglobe';
import { TABLE_DEFINITION } from './snowglobe-subject.mjs';

/** Each write changes `revision`, and so moves the item's index entry. */
export const INDEXED_TABLE = {
  ...TABLE_DEFINITION,
  AttributeDefinitions: [
    ...TABLE_DEFINITION.AttributeDefinitions,
    { AttributeName: 'name', AttributeType: 'S' },
    { AttributeName: 'revision', AttributeType: 'N' },
  ],
  GlobalSecondaryIndexes: [
    {
      IndexName: 'byName',
      KeySchema: [
        { AttributeName: 'name', KeyType: 'HASH' },
        { AttributeName: 'revision', KeyType: 'RANGE' },
      ],
      Projection: { ProjectionType: 'ALL' },
    },
  ],
};

/** All databases of an isolate share one WebAssembly memory, which never shrinks. */
async function memoryBytes() {
  const db = await Snowglobe.open({ storage: 'memory' });
  const { byteLength } = db.session.module.memory.buffer;
  await db.close();
  return byteLength;
}

/** A Worker whose requests are a command's name and its arguments. The command gets `env` first. */
export function serveCommands(own) {
  const commands = { ...own, memoryBytes };
  return {
    async fetch(request, env) {
      const [command, ...args] = await request.json();
      return Response.json((await commands[command](env, ...args)) ?? null);
    },
  };
}
