// A shared database after the first step of a cleanup. `node tests/released/shared-cleanup.mjs` wrote shared-cleanup.json, which is never
// written again.

import { fileURLToPath } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { Store, TABLE, TableName } from '../js/shared/store.mjs';
import { writeFixture } from './shared.mjs';

export const SHARED_CLEANUP = fileURLToPath(new URL('shared-cleanup.json', import.meta.url));

const template = { ...TABLE, StreamSpecification: undefined };

/** A store whose instances are short-lived. */
export class VisitedStore extends Store {
  options = {};

  #open(storage, hour) {
    const clock = () => Date.UTC(2027, 0, 1, hour);
    return Snowglobe.open({ ...this.options, storage, template, clock, compression: false });
  }

  has(text) {
    return [...this.values.values()].some(({ buffer, byteOffset, length }) =>
      Buffer.from(buffer, byteOffset, length).includes(text),
    );
  }

  /** Runs `work` in an instance that then closes. */
  async use(hour, work) {
    const db = await this.#open(this.adapter(), hour);
    return work(db.documentClient({ params: { TableName } }), db).finally(() => db.close());
  }

  /** Leaves the deleted "first secret" in a segment, beside a second one and so many items of 300 KB. */
  fill(count = 0) {
    return this.use(0, async (doc, db) => {
      for (const id of ['first', 'second']) await doc.put({ Item: { id, text: `${id} secret` } });
      await Promise.all(
        Array.from({ length: count }, (_, id) => doc.put({ Item: { id: `${id}`, data: new Uint8Array(300_000) } })),
      );
      await db.compact();
      await doc.delete({ Key: { id: 'first' } });
    });
  }

  /** An instance that ends after one step of a cleanup, which takes two slots. Returns whether it has committed anything. */
  async visit(hour) {
    let slots = 0;
    const before = (method, key) => {
      if (method === 'create' && key.includes('/slot/')) slots += 1;
      if (slots > 2) throw new Error('the instance has ended');
    };
    const db = await this.#open(Object.assign(this.adapter(), { before }), hour);
    db.on('storage', () => {});
    await db.close().catch(() => {});
    return slots > 0;
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const store = new VisitedStore();
  await store.fill();
  await store.visit(21);
  await writeFixture(SHARED_CLEANUP, store);
}
