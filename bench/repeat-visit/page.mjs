// What the pages of both subjects do. The URL's fragment selects the action, and the page posts the result to its server.

import { item, key } from '../documents.mjs';

const ITEMS = 20_000;
const BATCH = 100;
const LIMIT = 50;
const QUERIES = 400;

export async function run({ putAll, live }) {
  const firstResult = (n) => new Promise((resolve, reject) => live(key(n).pk, LIMIT, resolve, reject));
  const actions = {
    async fill() {
      for (let start = 0; start < ITEMS; start += BATCH) await putAll(Array.from({ length: BATCH }, (_, n) => item(start + n)));
    },
    /** V8 caches a module's code only after it has optimized some of it. */
    async browse() {
      for (let n = 0; n < ITEMS; n += ITEMS / QUERIES) await firstResult(n);
    },
    async show() {
      const items = await firstResult(ITEMS / 2);
      if (items.length !== LIMIT) throw new Error(`The query returned ${items.length} items`);
    },
  };
  const result = await actions[location.hash.slice(1)]().then(
    () => ({ ms: performance.now() }),
    (error) => ({ error: String(error) }),
  );
  await fetch('/result', { method: 'POST', body: JSON.stringify(result) });
}
