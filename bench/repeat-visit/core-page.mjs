import { Snowglobe } from 'snowglobe/core';
import { defineTable, expressions } from 'snowglobe/schema';
import { run } from './page.mjs';

const TableName = 'Orders';
const template = defineTable(TableName, { key: ['pk', 'sk'] });
const doc = Snowglobe.lazy({ name: 'shop', storage: 'indexeddb', template, version: 1 }).documentClient();

run({
  putAll: (items) => Promise.all(items.map((Item) => doc.put({ TableName, Item }))),
  live(pk, Limit, show, fail) {
    const query = { TableName, ...expressions({ KeyConditionExpression: 'pk = :pk' }, { pk }), Limit };
    doc.live(query, ({ Items }) => show(Items), fail);
  },
});
