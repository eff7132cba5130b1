// A status with every kind of trouble, which no real database has on demand.

const HOUR = 3_600_000;
const NOW = Date.UTC(2030, 0, 1, 12, 30);
const hex = (hash) => hash.toString(16).padStart(16, '0');

/** Shard 3 is unreachable, 5 is splitting, 6 is almost full, and 8 to 10 lag. Odd shards have twice the range of even ones. */
export function troubledStatus(length) {
  const startOf = (n) => (BigInt(Math.floor(n * 1.5)) << 64n) / BigInt(length * 1.5);
  const lagging = [8, 9, 10];
  const shards = Array.from({ length }, (_, n) => {
    const range = { name: `shop/${n}`, from: hex(startOf(n)), to: hex(startOf(n + 1) - 1n) };
    if (n === 3) return { ...range, isReachable: false };
    const storedBytes = n === 6 ? 9.4e9 : 2e9 + ((n * 37) % 41) * 1e8;
    return {
      ...range,
      isReachable: true,
      storedBytes,
      space: { usedBytes: storedBytes, limitBytes: 1e10, isFull: false },
      memory: { usedBytes: 41e6, limitBytes: 96e6, isFull: false },
      oldestMs: { lock: 0, indexChange: lagging.includes(n) ? n * 9_000 : 0, streamRecord: 0, unshippedCommit: 800 },
      archive: { unshippedBytes: 2_000 },
      ...(n === 5 && {
        split: 'copying',
        jobs: [{ kind: 'backfill', state: 'running', table: 'Order', index: 'ByState', done: 1, total: 4, failures: 0 }],
      }),
    };
  });
  const problem = (n, severity, code, message, action) => ({ shard: `shop/${n}`, severity, code, message, action });
  const problems = [
    problem(3, 'critical', 'unreachable', 'The shard did not respond within 10 seconds', "Check the object's logs"),
    problem(6, 'warning', 'spaceLow', 'The storage is almost full', 'Delete data, or provide more space'),
    ...lagging.map((n) =>
      problem(n, 'warning', 'indexLag', 'A GSI change is waiting for another shard', "Resolve that shard's problem"),
    ),
  ];
  const gaps = [
    { from: NOW - 48 * HOUR, to: NOW - 42 * HOUR },
    { from: NOW - 9 * HOUR, to: NOW - 9 * HOUR + 1_000 },
  ];
  return { state: 'critical', problems, shards, archive: { from: NOW - 96 * HOUR, to: NOW, gaps } };
}
