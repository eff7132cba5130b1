// How the API reference is divided into pages, and what it calls things.
// @ts-check

export const MAIN_PAGE = 'api.md';

/** A declaration is on the first page whose `sources` match its file. Those in `first` open the page. */
export const PAGES = [
  {
    file: 'api/kv.md',
    title: 'Key-value API',
    sources: /(?:^|\/)kv\b/,
    first: ['openKv', 'Kv', 'KvTransaction'],
  },
  {
    file: 'api/changes.md',
    title: 'Streams, live queries and React API',
    sources: /\/(?:streams|live|react)\b/,
    first: ['Streams', 'SubscribeOptions'],
  },
  {
    file: 'api/client.md',
    title: 'Document client API',
    sources: /^database\/client|^base\/(?:codec|types\/document|.*error)/,
    first: ['DocumentClient', 'DocumentClientOptions', 'TypedDocumentClient'],
  },
  {
    file: 'api/status.md',
    title: 'Status and recovery API',
    sources: /status|maintenance|restore|storage-(?:events|jobs)|stored-format|request-event/,
    first: ['DatabaseStatus', 'StatusProblem', 'ShardStatus'],
  },
  {
    file: 'api/storage.md',
    title: 'Storage adapter API',
    sources: /^database\/storage|^hosts\/(?!remote)|postgres/,
    first: ['StorageAdapter'],
  },
  {
    file: 'api/cloudflare.md',
    title: 'Cloudflare API',
    sources: /cloudflare/,
    first: ['SnowglobeObject', 'connect', 'ObjectConnection'],
  },
  {
    file: 'api/sync.md',
    title: 'Offline sync API (preview)',
    sources: /\/sync\b/,
    first: ['openReplica', 'ReplicaOptions', 'Replica', 'Sync'],
  },
  {
    file: 'api/testing.md',
    title: 'Testing and rehearsal API',
    sources: /^tools\/(?:testing|rehearsal)/,
    first: ['loaded', 'LoadedOptions', 'shake', 'ShakeOptions'],
  },
  {
    file: 'api/emulation.md',
    title: 'Cluster, faults and metrics API',
    sources: /^emulator|cluster|regions/,
    first: ['Faults', 'FaultOptions', 'Cluster', 'Metrics', 'Regions'],
  },
  { file: MAIN_PAGE, title: 'API reference', sources: /^/, first: ['OpenOptions', 'Snowglobe'] },
];

/** The options of `Snowglobe.open()` that most programs need. The others follow in source order. */
export const FIRST_OPTIONS = ['storage', 'name', 'template', 'version', 'upgrade'];

/** Files whose unexported types only serve type inference, or restate a host's own API. */
export const HELPER_SOURCES =
  /^database\/client\/(?:typed-|define-table|expressions|paginators|operations)|^base\/(?:types\/document|module-files|cipher)|^hosts\/(?:durable-object|object-stores)/;

/** The purpose of each entry, and the export to start with. @type {Record<string, [string, string?]>} */
export const ENTRIES = {
  snowglobe: ['The database and its clients', 'Snowglobe'],
  'snowglobe/core': ['A smaller build with fewer features, and the types of `snowglobe`'],
  'snowglobe/kv': ['A key-value store', 'openKv'],
  'snowglobe/kv/client': ['That store on a database that you provide, without the engine', 'openKv'],
  'snowglobe/connect': ['The client of a database in a worker, without the engine', 'connect'],
  'snowglobe/testing': ['Fixtures, consistency tests and rehearsals', 'loaded'],
  'snowglobe/react': ['Live queries as React hooks', 'useQuery'],
  'snowglobe/sync': ['A replica for offline sync (preview)', 'openReplica'],
  'snowglobe/schema': ['Table definitions, their types, and expressions', 'defineTable'],
  'snowglobe/console': ['The console inside your page', 'openConsole'],
  'snowglobe/cloudflare': ['A database in a Durable Object', 'SnowglobeObject'],
  'snowglobe/cloudflare/client': ['The client of such an object, without the engine', 'connect'],
  'snowglobe/live': ['The client of a live query over a WebSocket', 'followLive'],
  'snowglobe/sync/server': ['The server for offline sync (preview)', 'createSyncServer'],
};

/** The manual's names for instances, which the headings of their methods use. @type {Record<string, string>} */
export const INSTANCES = {
  Snowglobe: 'db',
  DocumentClient: 'doc',
  Kv: 'kv',
  Streams: 'db.streams',
  Cluster: 'db.cluster',
  Faults: 'db.faults',
  Metrics: 'db.metrics',
  Sync: 'db.sync',
};
