import assert from 'node:assert/strict';

/** Returns the codes of a status's problems, after checking what holds for every status. */
export function codesOf(status) {
  const { state, problems, shards } = status;
  assert.deepEqual(JSON.parse(JSON.stringify(status)), status);
  const severities = problems.map(({ severity }) => severity);
  assert.equal(state, ['critical', 'warning'].find((severity) => severities.includes(severity)) ?? 'ok');
  for (const { shard, message, action } of problems) assert.ok(shards.some(({ name }) => name === shard) && message && action);
  const ends = shards.map(({ to }) => BigInt(`0x${to}`) + 1n);
  assert.deepEqual([...shards.map(({ from }) => BigInt(`0x${from}`)), 2n ** 64n], [0n, ...ends]);
  return [...new Set(problems.map(({ code }) => code))].sort();
}
