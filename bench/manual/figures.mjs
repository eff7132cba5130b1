// The figures of docs/reference/performance.md: the sections that measure them, and the cells of their tables that the page shows.

/** The arguments of bench/run.mjs. Each runs in a new process. */
export const RUNS = [
  'wakes',
  'front-worker --rounds 20',
  'repeat-visit',
  'in-process --rounds 16',
  'memory download --quick',
  'start-up',
  'first',
  'stored indexeddb --rounds 16',
  'kv --rounds 30',
  'kv-memory kv-callers --rounds 20',
  'kv-hot-key --rounds 15',
  'directory --scale 0.25 --turns 10 --subjects snowglobe,better-sqlite3,classic-level',
  'edge-calls edge-concurrent --rounds 20',
  'billed-rows',
  'beyond-cache --scale 0.5',
  'postgres',
  'supabase',
  'sync',
  'sync-load --subjects writes',
  'long-jobs --scale 0.05',
  'large-page --scale 1 --rounds 16',
  'browser-quota',
];

/** Returns a function that selects a figure from a table with a row for each subject. */
const byRow =
  (table, peer, own = 'snowglobe') =>
  (title, column) => ({ title, table, own: [own, column], peer: peer && [peer, column], peerName: peer });

/** The same for a table with a column for each subject. */
const byColumn =
  (table, peer, own = 'snowglobe', peerName = peer) =>
  (title, row = title) => ({ title, table, own: [row, own], peer: peer && [row, peer], peerName });

const alone = (table, title, row, column) => ({ title, table, own: [row, column] });

const SQLITE = 'better-sqlite3 (JSON column)';
const inMemory = byRow('In process, in Node', SQLITE);
const durable = byRow('In a directory, in Node', SQLITE);
const large = byColumn('A directory: elapsed time', 'better-sqlite3');
const resources = byColumn('A directory: latency and resources', 'better-sqlite3');
const keyv = byRow('Key-value store', '@keyv/sqlite', 'snowglobe/kv');
const denoKv = (own) => byRow('Key-value store in Deno', 'Deno KV', `snowglobe/kv ${own}`);
const callers = (peer) => byRow('Independent callers', peer, 'snowglobe/kv');
const hotKey = byRow('One key in Deno', 'Deno KV', 'snowglobe/kv in a directory');

const testFile = (way) => (title, column) => ({
  ...byRow('A test file', 'dynalite with the AWS SDK, a table per test', way)(title, column),
  peerName: 'dynalite',
});
const withSdk = testFile('snowglobe with the AWS SDK, a table per test');

const firstVisit = byRow('Import to first put, in Chromium', 'Dexie', 'snowglobe/core');
const indexedDb = byRow('In IndexedDB, in Chromium', 'Dexie');
const visit = (code) =>
  byRow('A repeat visit', 'Dexie', `snowglobe/core, ${code}`)(`Repeat visit with core, ${code}`, 'Median');
const largeIndexedDb = byRow('A large table in IndexedDB', 'Dexie');
const largeOpfs = byRow('A large table in OPFS', 'sqlite-wasm (opfs-sahpool)');
const quota = (projection) => byRow('Browser quota', 'Dexie', `snowglobe, ${projection}`);

const warm = byRow('CPU time over RPC', 'storage.sql');
const concurrent = byRow('CPU time of concurrent calls', 'storage.kv');
const wakes = byColumn('Wakes and cold starts', 'storage.sql');
const fixedCost = (title) => ({ ...wakes(title), added: [title, 'Added'] });
const beyondCache = byColumn('An object beyond its cache', 'storage.sql');
const written = byColumn('Billed rows', 'SQL: written', 'Written', 'storage.sql');
const ELSEWHERE = ', after another isolate has written';

const upserts = byColumn('PostgreSQL', 'Plain upsert', 'snowglobe/kv', 'an upsert');
const inTurn = (column) =>
  ['1', '2', '16'].map((count) =>
    alone(
      'PostgreSQL, in turn',
      `${column} of a write, ${count === '1' ? 'one instance' : `${count} instances in turn`}`,
      count,
      column,
    ),
  );
const synced = byColumn('Offline sync', 'CPU time: RxDB', 'snowglobe', 'RxDB');

/** By the name of a table's marker in the page. A string names a table that is shown whole. */
export const TABLES = {
  Servers: [
    inMemory('In memory: get', 'get'),
    inMemory('In memory: put', 'put'),
    inMemory('In memory: query of 20', 'query 20'),
    alone('In process, in Node', 'In memory: `fork()`', 'snowglobe', 'fork'),
    alone('Memory', 'In memory: bytes per item', 'WebAssembly memory, all three replicas', 'Bytes per item'),
    byRow('Import to first put, in a directory', 'better-sqlite3')('Import to first put', 'Median'),
    durable('Put', 'put'),
    durable('25 concurrent puts', '25 puts'),
    large('Large: load, per item', 'Load, per item'),
    large('Large: get', 'Uniform get'),
    large('Large: query of 20', 'Query of 20'),
    large('Large: YCSB A, 32 in flight', 'YCSB A, 32 in flight'),
    large('Large: overwrite, 32 in flight', 'Overwrite'),
    byColumn('A directory: elapsed time', 'classic-level')('The same', 'Overwrite'),
    byColumn('A directory: CPU time', 'better-sqlite3')('The same, CPU time', 'Overwrite'),
    resources('Large: p99 of a load request', 'Load: p99'),
    resources('Large: bytes written per JSON byte', 'Bytes written per JSON byte'),
    resources('Large: peak resident memory', 'Peak resident memory'),
    keyv('Key-value store: get', 'get'),
    keyv('Key-value store: set', 'set'),
    denoKv('in a directory')('Key-value store in Deno: set', 'set'),
    denoKv('in a directory')('Key-value store in Deno: transaction on two keys', 'transaction'),
    hotKey('Key-value store in Deno: 100 concurrent transactions on one key', '100 transactions'),
  ],
  'Key-value store in memory': 'Key-value store in memory: CPU time',
  'Independent callers': [
    callers('node:sqlite')('In Node', '32 callers'),
    callers('classic-level')('The same', '32 callers'),
    byRow('Independent callers in Deno', 'Deno KV', 'snowglobe/kv in a directory')('In Deno', '32 callers'),
  ],
  Browsers: [
    firstVisit('Import of core to first put, in a new profile, over loopback', 'Median'),
    visit('with cached wasm code'),
    visit('without cached wasm code'),
    indexedDb('Put', 'put'),
    indexedDb('25 concurrent puts', '25 puts'),
    largeIndexedDb('Large: get', 'get'),
    largeIndexedDb('Large: batch of 25 puts', 'batch write 25'),
    largeOpfs('Large, in OPFS: get', 'get'),
    largeOpfs('Large, in OPFS: batch of 25 puts', 'batch write 25'),
    quota('KEYS_ONLY')('Quota on LevelDB, `KEYS_ONLY` indexes', 'After 10 s'),
    quota('ALL')('Quota on LevelDB, `ALL` indexes', 'After 10 s'),
    quota('ALL')('The same, a second after the import', 'After 1 s'),
  ],
  Download: 'Download',
  Tests: [
    withSdk('With the AWS SDK, and a table for each test', 'Elapsed'),
    withSdk('The same, CPU time', 'CPU time'),
    testFile('snowglobe, a fork per test')("With Snowglobe's document client, and a fork for each test", 'Elapsed'),
  ],
  'Durable Objects': [
    warm('Get', 'get'),
    warm('Put', 'put'),
    concurrent('10 concurrent puts; the peer takes 10 RPCs', '10 puts'),
    concurrent('25 concurrent puts; the peer takes one RPC', '25 puts'),
    ...['', ELSEWHERE].flatMap((kind) => [fixedCost(`Wake and get${kind}`), fixedCost(`Wake and put${kind}`)]),
    fixedCost('Cold start to a first put'),
    beyondCache('Large: get', 'Get'),
    beyondCache('Large: overwrite, batch of 25', 'Overwrite, batch of 25'),
    written('Rows written by a put', 'put'),
    written('Rows written by a batch of 25', 'batch write 25'),
    alone('Billed with a stream handler', 'Rows written by a single put with `onStream()`', 'a single one', 'Written'),
    ...['written', 'read'].flatMap((use) => ['', ELSEWHERE].map((kind) => wakes(`Rows ${use} by a wake and put${kind}`))),
    alone('Long jobs', 'Long jobs: `compact()`', '`compact()`', 'CPU time'),
    alone('Long jobs', 'Longest wait of a get during it', '`compact()`', 'Longest wait of a get'),
    alone('Long jobs', 'Wait of a get for the first encryption', 'First `encryptionKey`', 'Longest wait of a get'),
  ],
  'Front Worker': 'Front Worker',
  'Shared stores': [
    ...['1 × 1', '1 × 32', '4 × 1', '4 × 32', '16 × 1'].map((load) => upserts(`Writes per second, ${load}`)),
    ...['4 × 1', '4 × 32', '16 × 1'].map((load) =>
      upserts(`Wait of a write, ${load}, 99th percentile`, `99th percentile, ${load}`),
    ),
    upserts('Round trips for a write, 16 × 1', 'Round trips, 16 × 1'),
    alone('PostgreSQL, a distant writer', 'Wait of a write, 150 ms away, beside other writers', 'Mean wait', 'snowglobe/kv'),
    ...inTurn('Wait'),
    ...inTurn('CPU time'),
    denoKv('on Deno KV')('On Deno KV: get', 'get'),
    denoKv('on Deno KV')('On Deno KV: set', 'set'),
  ],
  Supabase: 'Supabase',
  'Supabase, due work': 'Supabase, due work',
  'Supabase, reads': 'Supabase, reads',
  'Offline sync': [
    ...['Load 10,000 items', 'Catch up 10 changes', 'Overwrite 1,000 items offline', 'Drain the overwrites'].map((row) =>
      synced(row),
    ),
    ...['Insert 1,000 items offline', 'Drain the inserts'].map((row) => synced(row)),
    ...['Time until the first 50 items', 'Longest wait of a write', 'Written to IndexedDB'].flatMap((row) => [
      alone('Writing while a page loads', `First load of a page: ${row[0].toLowerCase()}${row.slice(1)}`, row, 'First load'),
      alone('Writing while a page loads', 'The same with `loadOrder`', row, 'With loadOrder'),
    ]),
  ],
};
