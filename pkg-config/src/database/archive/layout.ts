// The keys of an archive, as docs/internals/storage-format.md lists them. Numbers are zero-padded hexadecimal, so they sort.

import type { Location } from '../engine/stored-format.js';
import { hex } from '../storage/keys.js';
import { type ArchiveId, type Progress, ROOT_SHARD, type ShardId } from './types.js';

/** The log values that one listing covers. An adapter can only list by prefix. */
export const PAGE_LOGS = 0x1000;
export const DATABASES = '_databases/';
export const NAMES = '_names';

const INCARNATION = /^[0-9a-f]{12}-[0-9a-f]{8}$/;

/** Incarnations sort by their creation. */
export const newIncarnation = (now: number): string =>
  `${hex(Math.floor(now), 12)}-${hex(crypto.getRandomValues(new Uint32Array(1))[0]!, 8)}`;

export const createdAt = (incarnation: string): number => Number.parseInt(incarnation, 16);

/** It sorts after its predecessor, whatever the clock says. */
export const nextIncarnation = (previous: string, now: number): string =>
  newIncarnation(Math.max(now, createdAt(previous) + 1));

export const isIncarnation = (name = ''): boolean => INCARNATION.test(name);

/** No name reaches into the keys of another. */
const escaped = (name: string): string => name.replace(/^_|[/%]/g, (unit) => `%${hex(unit.charCodeAt(0), 2)}`);
export const unescaped = (name: string): string => name.replace(/%(?:5f|2f|25)/g, decodeURIComponent);

export const databasesPrefix = (source: string): string => `${DATABASES}${escaped(source)}/`;
export const databaseKey = (id: ArchiveId): string => databasesPrefix(id.source) + id.incarnation;
/** An empty value that is deleted at once, unless the bucket forbids that. */
export const probeKey = (source: string): string => `${databasesPrefix(source)}probe`;
export const indexPrefix = (source: string): string => `${escaped(source)}/index/`;
export const leasePrefix = (source: string): string => `${escaped(source)}/lease/`;
export const shardsPrefix = (id: ArchiveId): string => `${indexPrefix(id.source)}${id.incarnation}/`;
export const indexKey = (id: ShardId): string => shardsPrefix(id) + id.shard;
/** The values that list a shard and its incarnation. */
export const markerKeys = (id: ShardId): string[] =>
  id.shard === ROOT_SHARD ? [indexKey(id), databaseKey(id)] : [indexKey(id)];

export const slotPrefix = (slot: string): string => `${NAMES}/${slot}/`;
export const slotKey = (slot: string, id: ArchiveId): string => `${slotPrefix(slot)}${escaped(id.source)}/${id.incarnation}`;

export const archivePrefix = (id: ArchiveId): string => `${escaped(id.source)}/${id.incarnation}/`;
export const destroyedKey = (id: ArchiveId): string => `${archivePrefix(id)}destroyed`;
export const windowPrefix = (id: ArchiveId): string => `${archivePrefix(id)}window/`;
export const backupKey = (id: ArchiveId, name: string): string => `${archivePrefix(id)}backup/${escaped(name)}`;
export const lostKey = (id: ArchiveId, backup: string): string => `${archivePrefix(id)}lost/${escaped(backup)}`;
export const notesPrefix = (id: ArchiveId): string => `${archivePrefix(id)}note/`;

export const shardPrefix = (id: ShardId): string => `${archivePrefix(id)}${id.shard}/`;
export const dataKeyKey = (id: ShardId): string => `${shardPrefix(id)}key`;
export const headPrefix = (id: ShardId): string => `${shardPrefix(id)}head/`;
export const logKey = (id: ShardId, log: number): string => numbered(`${shardPrefix(id)}log/`, log);
export const pagePrefix = (id: ShardId, page: number): string => logKey(id, page * PAGE_LOGS).slice(0, -3);
export const baseKey = (id: ShardId, name: string): string => `${shardPrefix(id)}base/${name}`;
export const segmentKey = (id: ShardId, name: string): string => `${shardPrefix(id)}segment/${name}`;

export const numbered = (prefix: string, number: number): string => prefix + hex(number, 12);

/** A date follows: the first reading after a backward step of the clock, while that log value was the last. */
export const correctionPrefix = (id: ShardId, log: number): string => `${numbered(headPrefix(id), log)}-`;

/** The numbers of such keys. Tools and people leave other files in a bucket. */
export const numbersOf = (keys: readonly string[]): number[] =>
  keys.filter((key) => /\/[0-9a-f]{12}$/.test(key)).map((key) => Number.parseInt(key.slice(-12), 16));

/** With its length, because a database that was rolled back reuses names. */
export const segmentName = (location: Location): string =>
  location
    .slice(0, 4)
    .map((number) => hex(number, 8))
    .join('-');

export interface BaseName extends Progress {
  readonly name: string;
  /** Such a base counts only if a log value names it: its writer may have lost that number to another. */
  readonly startsChain: boolean;
}

export const baseName = ({ log, group }: Progress, chainTag?: number): string =>
  `${hex(log, 12)}-${hex(group, 12)}${chainTag === undefined ? '' : `-${hex(chainTag, 8)}`}`;

export function parseBaseName(name: string): BaseName | undefined {
  const [, log, group, tag] = /^([0-9a-f]{12})-([0-9a-f]{12})(-[0-9a-f]{8})?$/.exec(name) ?? [];
  if (log === undefined || group === undefined) return undefined;
  return { name, log: Number.parseInt(log, 16), group: Number.parseInt(group, 16), startsChain: tag !== undefined };
}
