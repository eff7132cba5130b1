// The public surface of `snowglobe/core`. It keeps the types of the classes that it lacks, so that both entries have the same `Snowglobe` type.

export * from '../../base/errors.js';
export type * from '../../index.js';
export {
  DenoKvStorage,
  DirectoryStorage,
  DocumentClient,
  DocumentSet,
  DurableObjectStorage,
  DynamoRequest,
  MemoryStorage,
  NumberValue,
  PostgresStorage,
  paginatedBatchGet,
  paginateListTables,
  paginateQuery,
  paginateScan,
  provideFiles,
  provideModule,
  R2Storage,
  RequestResponse,
  S3Storage,
  Snowglobe,
  StorageError,
  StreamSubscription,
  Streams,
  virtualEpochMs,
} from '../../index.js';
