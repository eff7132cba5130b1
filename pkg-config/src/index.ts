/// <reference lib="esnext.disposable" preserve="true" />
// The package's public surface. An entry per host says where the wasm module is and re-exports this.
import { type EngineModule, installEngine } from './engine.js';
import { instantiate } from './wasm.js';
import './reactivity.js';

installEngine(async () => {
  const instance = await instantiate();
  const { glue } = instance;
  return {
    Engine: glue.Engine,
    RestoreJob: glue.RestoreJob,
    operations: () => glue.operations().split(' '),
    memory: glue.linearMemory() as WebAssembly.Memory,
    stored: { ...(glue as unknown as NonNullable<EngineModule['stored']>), whole: () => instance.prefetched },
    traps: instance,
  };
});

export type { AutoscaleOptions, Autoscaling, CapacityTarget, KnownTarget } from './autoscale.js';
export type { AbortSignalLike, CallOptions } from './client/caller.js';
export type { DocumentClientOptions } from './client/client-options.js';
export { DocumentClient } from './client/document-client.js';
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
export { type ClockOption, type VirtualClockOption, virtualEpochMs } from './clock.js';
export type {
  ClusterDescription,
  Contributor,
  Contributors,
  PartitionDescription,
  ReplicaDescription,
} from './cluster/description.js';
export type { ClusterEvent, ClusterEventHandler, ClusterEventName } from './cluster/events.js';
export type { ShakeClusterOptions } from './cluster/shake.js';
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
export { Cluster, type CutOptions } from './cluster.js';
export { DocumentSet, type DocumentSetType } from './codec/document-set.js';
export { NumberValue, type NumberValueInput } from './codec/number-value.js';
export type { MarshallOptions, UnmarshallOptions } from './codec/options.js';
export type { EncryptionKey } from './encryption.js';
export * from './errors.js';
export { type Fault, type FaultError, type FaultOptions, Faults, type KeyTrouble } from './faults.js';
export type { HttpRequest, HttpResponse, SdkHttpRequest, SdkRequestHandler } from './http.js';
export type { LiveErrorHandler, LiveHandler, LiveItem, LiveItems } from './live/live-query.js';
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
} from './metrics.js';
export type { Replay, ReplayedMinute, ReplayQuery, TriedCapacity } from './metrics-replay.js';
export { type ModuleAddresses, provideFiles } from './module-files.js';
export { type CompiledModule, type ModuleSource, provideModule, SplitModule } from './module-source.js';
export type {
  ClusterOptions,
  Credentials,
  KeySecret,
  NetworkOptions,
  OpenOptions,
  Progress,
  ProgressHandler,
  StorageOption,
  ThresholdOptions,
} from './options.js';
export type { StorageEvent, StorageEventHandler } from './persistence/storage-events.js';
export { type RegionNetworkOptions, Regions } from './regions/regions.js';
export type { SdkClientConfig } from './sdk-config.js';
export { type CreateFromOptions, Snowglobe } from './snowglobe.js';
export { DenoKvStorage } from './storage/deno-kv.js';
export { DirectoryStorage } from './storage/directory.js';
export { DurableObjectStorage } from './storage/durable-object.js';
export { MemoryStorage } from './storage/memory.js';
export { StorageError, type StorageErrorReason } from './storage/storage-error.js';
export type { StorageAdapter, StorageOperation } from './storage-adapter.js';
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
export type { ConnectOptions } from './tabs/connection.js';
export type { Port } from './tabs/line.js';
export type { TemplateTable } from './template/create.js';
export type { Bucket, BucketOption, BucketsOption } from './transfers/bucket.js';
export type * as Api from './types/api.js';
export type * from './types/document.js';
export type * as StreamsApi from './types/streams.js';
export type { KinesisChange, StreamEvent, StreamEventRecord } from './types/streams.js';
