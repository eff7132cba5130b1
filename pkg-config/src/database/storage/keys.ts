// The storage keys of a database. Numbers are zero-padded hexadecimal, so that keys sort in numeric order.
//
// | Key, after the database name | Value |
// |---|---|
// | `manifest/{generation}` | the root of a checkpoint, or the manifest of a version 2 snapshot |
// | `manifest/00000000-{epoch}-{first batch}-{last batch}` | a close marker: the batches that an owner had stored when it closed |
// | `manifest/00000000-{epoch}-{generation}` | a root fence: this root takes precedence over the newer ones of earlier epochs |
// | `segment/{checkpoint}-{epoch}-{number}` | a part of a sorted run, or a catalog |
// | `page/{epoch}-{number}` | in formats 3 to 9: rows, stream records, or a catalog |
// | `journal/{epoch}-{first batch}-{attempt}{predecessor}` | commit batches; the predecessor appears only if writer epochs were skipped |
// | `reserve/{number}` | random bytes that are deleted to free space in a full storage; not part of the data |
// | `archive` | the progress of the archive |
// | `key` | the wrapped data key of an encrypted database |
// | `next-key` | the same data key, wrapped with the application's next key, during a key rotation across regions |
// | `ballot/{round}-{owner}`, and with `.proposal` | a marker, and a proposal for `key`, during consensus in a storage without locks |
// | `ballot/00000000-0-{first epoch}-{round}-{owner}-0` | a version of `key`, which overrides it; without `-0`, its ballot |
// | `term/{epoch}-{owner}` | a marker that claims a writer epoch, in a storage without locks |
// | `term/{epoch}-deleted` | a tombstone: the data of this and all earlier epochs is deleted |
// | `manifest/001fffffffffffff` | a marker while the database is being deleted |
// | `manifest/001ffffffffffffe` | a marker that the database is shared, and has the keys of `../shared/keys.ts` |
// | `manifest/001ffffffffffffd` | a marker that a Durable Object has the segments and the reserve in a SQL table |
//
// A value that exceeds the storage's size limit continues under the same key with the suffixes `.1`, `.2` and so on.

export const hex = (number: number, digits: number): string => number.toString(16).padStart(digits, '0');

export const manifestKey = (prefix: string, generation: number): string => prefix + hex(generation, 16);
export const pagePrefix = (database: string): string => `${database}/page/`;
export const journalPrefix = (database: string): string => `${database}/journal/`;
export const termPrefix = (database: string): string => `${database}/term/`;
export const termKey = (database: string, term: number, owner: number): string =>
  `${termPrefix(database)}${hex(term, 8)}-${hex(owner, 8)}`;
export const pageKey = (database: string, term: number, number: number): string =>
  `${pagePrefix(database)}${hex(term, 8)}-${hex(number, 12)}`;
export const allSegmentsPrefix = (database: string): string => `${database}/segment/`;
export const segmentPrefix = (database: string, checkpoint: number): string =>
  `${allSegmentsPrefix(database)}${hex(checkpoint, 8)}-`;
export const segmentKey = (database: string, checkpoint: number, term: number, number: number): string =>
  `${segmentPrefix(database, checkpoint)}${hex(term, 8)}-${hex(number, 8)}`;

/** Parses the key of a segment, or of one of its parts. Returns undefined for unrelated keys. */
export function segmentName(database: string, key: string): { name: number[]; part: number } | undefined {
  const found = /^\/segment\/([0-9a-f]+)-([0-9a-f]+)-([0-9a-f]+)(?:\.(\d+))?$/.exec(key.slice(database.length));
  return found === null
    ? undefined
    : { name: found.slice(1, 4).map((digits) => Number.parseInt(digits, 16)), part: Number(found[4] ?? 0) };
}

export const groupPrefix = (database: string, term: number, first: number): string =>
  `${journalPrefix(database)}${hex(term, 8)}-${hex(first, 12)}-`;
/** With a predecessor, both numbers have eight digits. Earlier releases parse them as a single attempt number. */
export const journalKey = (database: string, term: number, first: number, attempt: number, predecessor?: number): string =>
  groupPrefix(database, term, first) + (predecessor === undefined ? hex(attempt, 4) : hex(attempt, 8) + hex(predecessor, 8));

/** The storage key of an encrypted database's data key. */
export const cipherKey = (database: string): string => `${database}/key`;
export const nextCipherKey = (database: string): string => `${database}/next-key`;

export const archiveKey = (database: string): string => `${database}/archive`;

/** The digest of a Durable Object's template. It is stored after the template's tables. */
export const templateKey = (database: string): string => `${database}/template`;

export const ballotPrefix = (database: string): string => `${database}/ballot/`;
export const ballotKey = (prefix: string, round: number, owner: number): string => `${prefix}${hex(round, 8)}-${hex(owner, 8)}`;

/** The versions of data keys, and their ballots. They sort before the ballots for `key`. */
export const allKeyVersionsPrefix = (database: string): string => `${ballotPrefix(database)}00000000-0-`;
/** Those of the database that follows the tombstone of the epoch `deleted`. */
export const keyVersionPrefix = (database: string, deleted: number): string =>
  `${allKeyVersionsPrefix(database)}${hex(deleted + 1, 8)}-`;
export const keyVersionOf = (ballot: string): string => `${ballot}-0`;
export const isKeyVersion = (key: string): boolean => key.endsWith('-0');

export const deletionKey = (database: string): string => manifestKey(`${database}/manifest/`, Number.MAX_SAFE_INTEGER);
export const sharedMarkerKey = (database: string): string => manifestKey(`${database}/manifest/`, Number.MAX_SAFE_INTEGER - 1);
/** The format version of that marker. */
export const SHARED_FORMAT = 11;
export const layoutMarkerKey = (database: string): string => manifestKey(`${database}/manifest/`, Number.MAX_SAFE_INTEGER - 2);
export const tombstoneKey = (database: string, term: number): string => `${termPrefix(database)}${hex(term, 8)}-deleted`;
export const isTombstone = (key: string): boolean => key.endsWith('-deleted');

/** The keys of all formats, and of `snowglobe/cloudflare`. */
const OWN_KEY =
  /^\/(?:key|next-key|object-id|archive|template|(?:manifest|segment|page|journal|ballot|term|head|slot|draft|probe|reserve|chunk\/[0-9a-f]{16})\/[0-9a-f]{8,}(?:-[0-9a-f]+)*(?:-deleted|\.proposal|\.\d+)?)$/;

/** Whether a key that starts with a database's name is its own. It may be the application's, or that of a database such as `name/eu`. */
export const isKeyOf = (database: string, key: string): boolean => OWN_KEY.test(key.slice(database.length));

/** Keys that are deleted together. Deno KV takes 80 KB of keys at once, and each may have 2 KB. */
export const DELETED_TOGETHER = 40;

/** The key of a part of a long value. */
export const partKey = (key: string, part: number): string => (part === 0 ? key : `${key}.${part}`);

/** The parsed key of a journal value. */
export interface JournalValue {
  readonly key: string;
  readonly term: number;
  readonly first: number;
  readonly predecessor: number | undefined;
}

/** Parses a journal key. Returns undefined for continuation parts and unrelated keys. */
export function journalValue(database: string, key: string): JournalValue | undefined {
  const pattern = /^([0-9a-f]{8,})-([0-9a-f]{12,})-(?:[0-9a-f]{8}([0-9a-f]{8,})|[0-9a-f]+)$/;
  const found = pattern.exec(key.slice(journalPrefix(database).length));
  if (found === null) return undefined;
  const [term, first, predecessor] = found
    .slice(1)
    .map((digits) => (digits === undefined ? undefined : Number.parseInt(digits, 16)));
  return { key, term: term!, first: first!, predecessor };
}

/** The parsed key of a close marker. If its owner has stored only a checkpoint, `last` precedes `first`. */
export interface CloseMarker {
  readonly key: string;
  readonly term: number;
  readonly first: number;
  readonly last: number;
}

/** It sorts before the roots. Earlier releases ignore it at opening, and delete it like an obsolete root. */
export const closeMarkerKey = (database: string, term: number, first: number, last: number): string =>
  `${database}/manifest/00000000-${hex(term, 8)}-${hex(first, 12)}-${hex(last, 12)}`;

/** Returns undefined for other keys. */
export function closeMarker(key: string): CloseMarker | undefined {
  const found = /\/manifest\/00000000-([0-9a-f]+)-([0-9a-f]+)-([0-9a-f]+)$/.exec(key);
  if (found === null) return undefined;
  const [term, first, last] = found.slice(1).map((digits) => Number.parseInt(digits, 16));
  return { key, term: term!, first: first!, last: last! };
}

/** Generation 0 stands for the journal alone. Earlier releases ignore it, and delete it like an obsolete root. */
export const rootFenceKey = (database: string, term: number, generation: number): string =>
  `${database}/manifest/00000000-${hex(term, 8)}-${hex(generation, 16)}`;

/** Its epoch and generation; undefined for other keys. */
export const rootFence = (key: string): number[] | undefined =>
  /\/manifest\/00000000-([0-9a-f]+)-([0-9a-f]+)$/
    .exec(key)
    ?.slice(1)
    .map((digits) => Number.parseInt(digits, 16));

/** Parses the writer epoch from a `term/` key. Returns 0 for unrelated keys. */
export const termOf = (database: string, key: string): number =>
  Number.parseInt(key.slice(termPrefix(database).length), 16) || 0;

/** The highest writer epoch, or 0 if there is none. The list may exceed the argument limit of `Math.max`. */
export const latestOf = (terms: readonly number[]): number => terms.reduce((latest, term) => Math.max(latest, term), 0);

/** The latest writer epoch whose data is deleted, or -1. */
export const deletedTerm = (database: string, keys: readonly string[]): number =>
  keys.filter(isTombstone).reduce((latest, key) => Math.max(latest, termOf(database, key)), -1);

/** A generation is the writer epoch followed by a 20-bit counter of its roots, so it exceeds all generations of earlier epochs. */
const ROOTS = 2 ** 20;
export const termOfGeneration = (generation: number): number => Math.floor(generation / ROOTS);
