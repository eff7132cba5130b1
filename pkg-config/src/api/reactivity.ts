// Keeps frameworks from wrapping the package's objects in proxies.

import { isCore, isPageBuild } from '../base/edition.js';
import { ResponseMetadata } from '../base/metadata.js';
import { markRaw } from '../base/raw.js';
import { Caller } from '../database/client/caller.js';
import { DocumentClient } from '../database/client/document-client.js';
import { HttpEndpoint } from '../database/client/http.js';
import { MiddlewareStack } from '../database/client/middleware.js';
import { MemoryStorage } from '../database/storage/memory.js';
import { Streams } from '../database/streams/streams.js';
import { StreamSubscription } from '../database/streams/subscription.js';
import { Cluster } from '../emulator/cluster/cluster.js';
import { Faults } from '../emulator/cluster/faults.js';
import { Metrics } from '../emulator/metrics/metrics.js';
import { DirectoryStorage } from '../hosts/directory/directory.js';
import { DurableObjectStorage } from '../hosts/durable-object/durable-object.js';
import { DenoKvStorage } from '../hosts/object-stores/deno-kv.js';
import { R2Storage } from '../hosts/object-stores/r2.js';
import { S3Storage } from '../hosts/object-stores/s3.js';
import { PostgresStorage } from './postgres-storage.js';
import { Regions } from './regions.js';
import { Snowglobe } from './snowglobe.js';

/** Every stateful class whose instances an application can hold. */
const classes = [
  [Snowglobe, DocumentClient, MiddlewareStack, HttpEndpoint, ResponseMetadata],
  [Streams, StreamSubscription, MemoryStorage],
  isCore ? [] : [Regions, Cluster, Faults, Metrics],
  // A client with the `instanceOf` option has a different prototype. It may be proxied, but its `Caller` is not.
  [Caller],
  isPageBuild ? [] : [DirectoryStorage, DenoKvStorage, DurableObjectStorage, PostgresStorage, R2Storage, S3Storage],
];

markRaw(classes.flat());
