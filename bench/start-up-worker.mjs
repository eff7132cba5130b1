// A minimal Worker with one object, for the size of a deployment and the time to its first put.

import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { item } from './documents.mjs';
import { TABLE, TABLE_DEFINITION } from './snowglobe-subject.mjs';

export class Orders extends SnowglobeObject {
  static template = TABLE_DEFINITION;
}

export default {
  async fetch(_, env) {
    const doc = connect(env.Orders, 'orders').documentClient();
    return Response.json(await doc.put({ TableName: TABLE, Item: item(1) }));
  },
};
