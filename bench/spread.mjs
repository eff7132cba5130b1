// One database spread over 1 to 64 Durable Objects: its RPCs, its CPU time, and what a split does to writes.

import { compare, number } from './edge.mjs';
import { obstacle, withWorkerd } from './edge-workerd.mjs';
import { duration, printTable, printTarget, ratio } from './report.mjs';

const MB = 2 ** 20;
const SHARDS = [1, 4, 16, 64];
const PARTICIPANTS = [1, 2, 4, 16];
const ITEMS = 12_800;
const ITEM_BYTES = 390;
/** Shards halve, so all have split equally often when they are this full. */
const FILL = 0.71;
/** A process has a major garbage collection about every 60 rounds. A shorter run would charge it to only some of the subjects. */
const ROUNDS = 120;
/** Keeps a shard below the request rate at which it splits. */
const ROUND_MS_MIN = 1_000;
const CPU_TIMES_MAX = 1.2;
const HOLD_MS_MAX = 3_000;
const WORKER = { entry: 'spread-worker.mjs', classes: ['Orders'] };

export async function measureSpread({ rounds, isQuick }) {
  if (obstacle() !== undefined) return console.log(`\nA spread database: skipped, because ${obstacle()}`);
  await withWorkerd((start) => byShards(start, isQuick ? rounds : ROUNDS), WORKER);
  await withWorkerd((start) => largeSplit(start, isQuick ? 10 : 100), WORKER);
}

async function byShards(start, rounds) {
  const processes = [];
  const startSubject = async ({ shards }) => {
    processes.push(await start({ bindings: { SPLIT_BYTES: Math.round((ITEMS * ITEM_BYTES) / shards / FILL) } }));
    return processes.at(-1);
  };
  const subjects = Object.fromEntries(SHARDS.map((shards) => [shards, { shards }]));
  const plan = { rounds, count: ITEMS, roundMsMin: ROUND_MS_MIN };
  const cpu = Object.values(await compare(startSubject, subjects, ['get', 'put'], plan));
  const each = async (measure) => {
    const results = [];
    for (const [at, { send }] of processes.entries()) results.push(await measure(send, at));
    return results;
  };
  const rpcs = (operation, times) => each((send) => send('rpcs', operation, times));
  const row = (title, results, cell = ({ all }) => number(all, 2)) => [title, ...results.map((one) => (one ? cell(one) : ''))];

  const shards = await each((send) => send('shards'));
  const [gets, puts] = [await rpcs('get', 1_000), await rpcs('put', 1_000)];
  const transactions = [];
  for (const k of PARTICIPANTS) transactions.push(await each((send, at) => k <= shards[at] && send('transactionRpcs', k)));
  const cpuRow = (operation) =>
    row(`CPU time per ${operation}`, cpu, (times) => {
      const [own, one] = [times, cpu[0]].map((figures) => figures[operation].median);
      return duration(own) + (times === cpu[0] ? '' : ` (${ratio(own / one)})`);
    });
  const rows = [
    cpuRow('get'),
    cpuRow('put'),
    row('RPCs per get', gets),
    row('RPCs per put', puts),
    row(
      'Of 2,000 gets and puts, forwarded',
      gets.map(({ peer }, at) => ({ all: (peer + puts[at].peer) * 1_000 })),
    ),
    row('Share of gets that reach the root', gets, ({ root }) => `${number(root * 100, 1)} %`),
    ...PARTICIPANTS.map((k, at) => row(`RPCs per transaction over ${k} ${k === 1 ? 'shard' : 'shards'}`, transactions[at])),
    row('RPCs per write with a GSI entry', await rpcs('indexed', 200), ({ all }) => number(all / 2, 2)),
    row('RPCs per PartiQL SELECT of one key', await rpcs('statement', 500)),
    row('RPCs per DescribeTable', await rpcs('describe', 5)),
  ];
  const splits = await each((send) => send('split'));
  rows.push(row('Longest put during a split', splits, ({ longestMs }) => duration(longestMs * 1_000)));
  printTable('A spread database', [['Shards', ...shards.map(String)], ...rows]);

  printTarget(
    [...gets, ...puts].every(({ all }) => all === 1),
    'one RPC per single-item request, and none forwarded',
  );
  for (const operation of ['get', 'put']) {
    const times = Math.max(...cpu.map((figures) => figures[operation].median)) / cpu[0][operation].median;
    printTarget(times <= CPU_TIMES_MAX, `${operation}: ${ratio(times)} one shard, target ${CPU_TIMES_MAX}×`);
  }
  const isMinimal = (k, at) => transactions[at].every((one) => !one || one.all <= 2 * k - 1);
  printTarget(PARTICIPANTS.every(isMinimal), 'a transaction over k shards: target 2k - 1 RPCs');
  printHoldTarget(Math.max(...splits.map(({ longestMs }) => longestMs)));
}

const printHoldTarget = (ms) => printTarget(ms <= HOLD_MS_MAX, `a split holds writes: ${ms} ms, target ${HOLD_MS_MAX} ms`);

async function largeSplit(start, megabytes) {
  const { send } = await start({ bindings: { SPLIT_BYTES: megabytes * MB } });
  const items = await send('fill');
  const before = await send('memoryBytes');
  const { handoverMs, totalMs, longestMs } = await send('split');
  printTable('A large split', [
    [`A shard of ${megabytes} MB, ${number(Math.round(items / 1_000))},000 items`, ''],
    ['Until the new shard serves', duration(handoverMs * 1_000)],
    ['Until the moved items are deleted', duration(totalMs * 1_000)],
    ['Longest put', duration(longestMs * 1_000)],
    ['Peak WebAssembly memory before the split', `${number(before / MB, 1)} MB`],
    ['After it, for both objects', `${number((await send('memoryBytes')) / MB, 1)} MB`],
  ]);
  printHoldTarget(longestMs);
}
