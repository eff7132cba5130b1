// The tail latency of durable overwrites in a directory, which shows whether writers wait for checkpoints and merges.

import { latenciesOf, mix, percentile, runClients } from './clients.mjs';
import { largeItem } from './documents.mjs';
import { inTemporaryFolder } from './large.mjs';
import { duration, printTable, printTarget, ratio } from './report.mjs';
import { latencySizes } from './sizes.mjs';
import { openStores } from './ycsb-stores.mjs';

const IN_FLIGHT = 32;
const TIMES_MAX = 1.5;

const record = (n, revision) => Object.assign(largeItem(n, revision), { id: `order${mix(n)}` });

/** The stores do not take turns in rounds: each would finish its merges in the others' time. */
async function measureStore(store, count) {
  await runClients(count, 500, (n) => store.putConcurrently(record(n)));
  const start = performance.now();
  const times = await latenciesOf(count / 2, IN_FLIGHT, (n) => store.putConcurrently(record(mix(n) % count, n + 1)));
  const rate = (times.length * 1000) / (performance.now() - start);
  await store.close();
  const cells = [0.5, 0.99, 1].map((share) => duration(percentile(times, share) * 1000));
  return { name: store.name, p99: percentile(times, 0.99), cells: [rate.toFixed(0), ...cells] };
}

export function measureOverwrites({ scale }) {
  const { count, cacheBytes } = latencySizes(scale);
  return inTemporaryFolder(async (folder) => {
    const results = [];
    for (const store of await openStores(folder, { cacheBytes, isCompressible: true }))
      results.push(await measureStore(store, count));
    printTable('Overwrite latency', [
      [`${count.toLocaleString('en')} items`, 'Writes per second', 'Median', 'p99', 'Longest'],
      ...results.map(({ name, cells }) => [name, ...cells]),
    ]);
    const [{ p99 }, ...peers] = results;
    const [best] = peers.sort((a, b) => a.p99 - b.p99);
    if (best) printTarget(p99 / best.p99 <= TIMES_MAX, `p99: ${ratio(p99 / best.p99)} ${best.name}, target ${TIMES_MAX}×`);
  });
}
