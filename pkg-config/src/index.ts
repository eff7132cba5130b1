/// <reference lib="esnext.disposable" preserve="true" />
// The package's public surface. An entry per host says where the wasm module is and re-exports this.
import { installEngine } from './engine/engine.js';
import { instantiate } from './engine/wasm.js';
import './database/reactivity.js';

installEngine(async () => {
  const instance = await instantiate();
  const { glue } = instance;
  return {
    Engine: glue.Engine,
    RestoreJob: glue.RestoreJob,
    operations: () => glue.operations().split(' '),
    isRead: glue.isRead,
    memory: glue.linearMemory() as WebAssembly.Memory,
    stored: { ...glue, whole: () => instance.prefetched },
    archive: glue,
    requestLog: glue,
    traps: instance,
  };
});

export type { ArchiveSource, RestoreProgress } from './archive/local-restore.js';
export { type ClockOption, type VirtualClockOption, virtualEpochMs } from './base/clock.js';
export * from './base/errors.js';
export type { RestorePointOptions } from './base/restore-point.js';
export { StorageError, type StorageErrorReason } from './base/storage-error.js';
export type { AbortSignalLike, CallOptions } from './client/caller.js';
export type { DocumentClientOptions } from './client/client-options.js';
export { DocumentClient } from './client/document-client.js';
export type { HttpRequest, HttpResponse, SdkHttpRequest, SdkRequestHandler } from './client/http.js';
export type { LiveErrorHandler, LiveHandler, LiveItem, LiveItems } from './client/live-query.js';
export type { OperationName, Operations } from './client/operations.js';
export {
  type PageCommand,
  type PaginationConfiguration,
  paginatedBatchGet,
  paginateListTables,
  paginateQuery,
  paginateScan,
} from './client/paginators.js';
export { type Callback, DynamoRequest, type WithResponse } from './client/request.js';
export { RequestResponse } from './client/response.js';
export type { SdkClientConfig } from './client/sdk-config.js';
export type {
  IndexOf,
  ItemOf,
  KeyOf,
  TableTypes,
  TypedDocumentClient,
  TypedGetInput,
  TypedQueryInput,
} from './client/typed-client.js';
export type { ShakeClusterOptions } from './cluster/chaos.js';
export { Cluster, type CutOptions } from './cluster/cluster.js';
export type { ClusterEvent, ClusterEventHandler, ClusterEventName } from './cluster/events.js';
export { type Fault, type FaultError, type FaultOptions, Faults, type KeyTrouble } from './cluster/faults.js';
export type { ClusterTarget } from './cluster/targets.js';
export type {
  ClusterMessage,
  ClusterNetwork,
  ClusterStorage,
  ClusterTraffic,
  ClusterView,
  ClusterViewHandler,
  WatchOptions,
} from './cluster/watch.js';
export { DocumentSet, type DocumentSetType } from './codec/document-set.js';
export { NumberValue, type NumberValueInput } from './codec/number-value.js';
export type { MarshallOptions, UnmarshallOptions } from './codec/options.js';
export type { SalvageReport, StorageJob, StorageProblem, StorageStats } from './database/maintenance.js';
export { Regions } from './database/regions.js';
export {
  type ConnectedSnowglobe,
  type CreateFromOptions,
  type DeleteOptions,
  type LazySnowglobe,
  type OpenOptions,
  Snowglobe,
} from './database/snowglobe.js';
export type * from './database/status/types.js';
export { type ModuleAddresses, provideFiles } from './engine/module-files.js';
export { type CompiledModule, type ModuleSource, provideModule, SplitModule } from './engine/module-source.js';
export type { Loss as SalvageLoss } from './engine/stored-format.js';
export type { AutoscaleOptions, Autoscaling, CapacityTarget, KnownTarget } from './metrics/autoscale.js';
export {
  type HeatMinute,
  type HeatQuery,
  type MetricDescription,
  type MetricDimension,
  type MetricMinute,
  type MetricPoint,
  type MetricQuery,
  type MetricSeries,
  type MetricSpan,
  type MetricStatistic,
  Metrics,
} from './metrics/metrics.js';
export type { Replay, ReplayedMinute, ReplayQuery, TriedCapacity } from './metrics/replay.js';
export type { LoggedKeyValue, LoggedRequest, LoggedTable, RequestLogPage } from './metrics/request-log.js';
export type {
  ArchiveOptions,
  ClusterOptions,
  Credentials,
  KeySecret,
  NetworkOptions,
  Progress,
  ProgressHandler,
  StorageOption,
  ThresholdOptions,
} from './options/options.js';
export type { StorageEvent, StorageEventHandler } from './persistence/storage-events.js';
export type { VersionChangeEvent, VersionChangeHandler } from './persistence/version-change.js';
export type { RegionNetworkOptions } from './regions/region-network.js';
export type { ConnectOptions } from './remote/connection.js';
export type { Opening } from './remote/opening-server.js';
export type { Port } from './remote/transport.js';
export type { StorageAdapter, StorageOperation } from './storage/adapter.js';
export type { Bucket, BucketOption, BucketsOption } from './storage/bucket.js';
export { DenoKvStorage } from './storage/deno-kv.js';
export { DirectoryStorage } from './storage/directory.js';
export { DurableObjectStorage } from './storage/durable-object.js';
export type { EncryptionKey } from './storage/encryption/encrypted-storage.js';
export { MemoryStorage } from './storage/memory.js';
export { R2Storage } from './storage/r2.js';
export { S3Storage, type S3StorageOptions } from './storage/s3.js';
export type { BatchResponse, FailedBatch } from './streams/delivery.js';
export type { FilterPattern, FilterRule } from './streams/filter.js';
export {
  type DeliverySettings,
  type HandlerAnswer,
  type KinesisHandler,
  type KinesisOptions,
  type StreamHandler,
  Streams,
  type SubscribeOptions,
} from './streams/streams.js';
export { StreamSubscription } from './streams/subscription.js';
export type { TemplateTable } from './template/create.js';
export type * as Api from './types/api.js';
export type {
  ClusterDescription,
  Contributor,
  Contributors,
  PartitionDescription,
  ReplicaDescription,
} from './types/cluster.js';
export type * from './types/document.js';
export type * as StreamsApi from './types/streams.js';
export type { KinesisChange, StreamEvent, StreamEventRecord } from './types/streams.js';
