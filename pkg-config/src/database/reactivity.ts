// Keeps frameworks from wrapping the package's objects in proxies.

import { isCore, isPageBuild } from '../base/edition.js';
import { ResponseMetadata } from '../base/metadata.js';
import { markRaw } from '../base/raw.js';
import { Caller } from '../client/caller.js';
import { DocumentClient } from '../client/document-client.js';
import { HttpEndpoint } from '../client/http.js';
import { MiddlewareStack } from '../client/middleware.js';
import { Cluster } from '../cluster/cluster.js';
import { Faults } from '../cluster/faults.js';
import { Metrics } from '../metrics/metrics.js';
import { DenoKvStorage } from '../storage/deno-kv.js';
import { DirectoryStorage } from '../storage/directory.js';
import { DurableObjectStorage } from '../storage/durable-object.js';
import { MemoryStorage } from '../storage/memory.js';
import { R2Storage } from '../storage/r2.js';
import { S3Storage } from '../storage/s3.js';
import { Streams } from '../streams/streams.js';
import { StreamSubscription } from '../streams/subscription.js';
import { Regions } from './regions.js';
import { Snowglobe } from './snowglobe.js';

/** Every stateful class whose instances an application can hold. */
const classes = [
  [Snowglobe, DocumentClient, MiddlewareStack, HttpEndpoint, ResponseMetadata],
  [Streams, StreamSubscription, MemoryStorage],
  isCore ? [] : [Regions, Cluster, Faults, Metrics],
  // A client with the `instanceOf` option has a different prototype. It may be proxied, but its `Caller` is not.
  [Caller],
  isPageBuild ? [] : [DirectoryStorage, DenoKvStorage, DurableObjectStorage, R2Storage, S3Storage],
];

markRaw(classes.flat());
