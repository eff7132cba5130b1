import { Dexie, liveQuery } from 'dexie';
import { run } from './page.mjs';

const db = new Dexie('shop');
db.version(1).stores({ orders: '[pk+sk]' });

run({
  putAll: (items) => db.orders.bulkPut(items),
  live(pk, limit, show, fail) {
    liveQuery(() => db.orders.where('pk').equals(pk).limit(limit).toArray()).subscribe(show, fail);
  },
});
