/// <reference lib="esnext.disposable" preserve="true" />
// The plain objects that cross the boundary of the wasm module. Its generated declarations import this file: see src/js/mod.rs.

export type { Routing } from '../../base/types/routing.js';
export type { BackupJob, BackupStep, BackupValue } from './backup-jobs.js';
export type { Diagnosis, JobList } from './engine.js';
export type { OutboxHooks } from './replica-hooks.js';
export type { ShardHealth, ShardIdentity, ShardMessage, ShardStatus } from './shard.js';
export type { Action, DatabaseEvent, DirectSource, OutputDecoder, StorageOptions } from './stored-format.js';
