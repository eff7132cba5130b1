// Closed-loop clients, and a seeded random source for their requests.

/** Calls `request(n)` for each n below `count`, with `inFlight` requests at a time. */
export async function runClients(count, inFlight, request) {
  let next = 0;
  const client = async () => {
    while (next < count) await request(next++);
  };
  await Promise.all(Array.from({ length: inFlight }, client));
}

/** Like `runClients`, and returns the latency of each request in milliseconds. */
export async function latenciesOf(count, inFlight, request) {
  const times = [];
  await runClients(count, inFlight, async (n) => {
    const start = performance.now();
    await request(n);
    times.push(performance.now() - start);
  });
  return times;
}

/** By the nearest rank. `share` is in (0, 1]. */
export const percentile = (values, share) => Float64Array.from(values).sort()[Math.ceil(share * values.length) - 1];

/** The 32-bit finalizer of MurmurHash3. It is a bijection, so distinct numbers stay distinct. */
export function mix(number) {
  const first = Math.imul(number ^ (number >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return (second ^ (second >>> 16)) >>> 0;
}

/** Uniform numbers in [0, 1), the same on every run. */
export function seededRandom() {
  let state = 0;
  return () => {
    state = (state + 0x9e3779b9) >>> 0;
    return mix(state) / 2 ** 32;
  };
}
