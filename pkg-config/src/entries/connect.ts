/// <reference lib="esnext.disposable" preserve="true" />
// `snowglobe/connect`: the client of a database in a worker, without the engine.
import { ResponseMetadata } from '../base/metadata.js';
import { markRaw } from '../base/raw.js';
import { Caller } from '../client/caller.js';
import { DocumentClient } from '../client/document-client.js';
import { Handle } from '../client/handle.js';
import { MiddlewareStack } from '../client/middleware.js';

markRaw([Handle, DocumentClient, Caller, MiddlewareStack, ResponseMetadata]);

export * from '../base/errors.js';
export { StorageError, type StorageErrorReason } from '../base/storage-error.js';
export { DocumentClient } from '../client/document-client.js';
export type { LiveItem, LiveItems } from '../client/live-query.js';
export { paginatedBatchGet, paginateListTables, paginateQuery, paginateScan } from '../client/paginators.js';
export type { ItemOf, KeyOf, TypedDocumentClient } from '../client/typed-client.js';
export { NumberValue } from '../codec/number-value.js';
export { connect, type SnowglobeConnection } from '../database/connected.js';
export type { ConnectOptions } from '../remote/connection.js';
export type { Port } from '../remote/transport.js';
export type { Attributes } from '../types/document.js';
