// The keys under which a database is stored. Numbers are hexadecimal with leading zeros, so that key order is their order.
//
// | Key, behind the database's name | Holds |
// |---|---|
// | `manifest/{generation}` | the root of a checkpoint, or the manifest of a snapshot of version 2 |
// | `page/{term}-{number}` | rows, changes of a stream, or a catalogue |
// | `journal/{term}-{first group}-{attempt}{predecessor}` | groups; a predecessor is named only if there are terms between the two |
// | `key` | the key of an encrypted database |
// | `next-key` | the same, sealed with the application's next key: while that is being changed for several regions |
// | `ballot/{round}-{owner}`, and with `.proposal` | nothing, and a proposal for `key`: while it is being agreed on, in a storage without locks |
// | `term/{term}-{owner}` | nothing: that somebody owns the database, in a storage without locks |
//
// A value that is longer than the storage takes goes on under the same key with `.1`, `.2` and so on.

const hex = (number: number, digits: number): string => number.toString(16).padStart(digits, '0');

export const manifestKey = (prefix: string, generation: number): string => prefix + hex(generation, 16);
export const pagePrefix = (database: string): string => `${database}/page/`;
export const journalPrefix = (database: string): string => `${database}/journal/`;
export const termPrefix = (database: string): string => `${database}/term/`;
export const termKey = (database: string, term: number, owner: number): string =>
  `${termPrefix(database)}${hex(term, 8)}-${hex(owner, 8)}`;
export const pageKey = (database: string, term: number, number: number): string =>
  `${pagePrefix(database)}${hex(term, 8)}-${hex(number, 12)}`;
export const groupPrefix = (database: string, term: number, first: number): string =>
  `${journalPrefix(database)}${hex(term, 8)}-${hex(first, 12)}-`;
/** With a predecessor, both numbers have eight digits. Earlier releases take them for one attempt. */
export const journalKey = (database: string, term: number, first: number, attempt: number, predecessor?: number): string =>
  groupPrefix(database, term, first) + (predecessor === undefined ? hex(attempt, 4) : hex(attempt, 8) + hex(predecessor, 8));

/** Where the key of an encrypted database is. */
export const cipherKey = (database: string): string => `${database}/key`;
export const nextCipherKey = (database: string): string => `${database}/next-key`;

export const ballotPrefix = (database: string): string => `${database}/ballot/`;
export const ballotKey = (database: string, round: number, owner: number): string =>
  `${ballotPrefix(database)}${hex(round, 8)}-${hex(owner, 8)}`;
export const ballotRound = (database: string, key: string): number =>
  Number.parseInt(key.slice(ballotPrefix(database).length), 16) || 0;

/** The key of a part of a long value. */
export const partKey = (key: string, part: number): string => (part === 0 ? key : `${key}.${part}`);

/** What the key of a journal value says. */
export interface JournalValue {
  readonly key: string;
  readonly term: number;
  readonly first: number;
  readonly predecessor: number | undefined;
}

/** Undefined for a later part of a value, and for keys of something else. */
export function journalValue(database: string, key: string): JournalValue | undefined {
  const pattern = /^([0-9a-f]{8,})-([0-9a-f]{12,})-(?:[0-9a-f]{8}([0-9a-f]{8,})|[0-9a-f]+)$/;
  const found = pattern.exec(key.slice(journalPrefix(database).length));
  if (found === null) return undefined;
  const [term, first, predecessor] = found
    .slice(1)
    .map((digits) => (digits === undefined ? undefined : Number.parseInt(digits, 16)));
  return { key, term: term!, first: first!, predecessor };
}

/** The term of a term's key; 0 for keys of something else. */
export const termOf = (database: string, key: string): number =>
  Number.parseInt(key.slice(termPrefix(database).length), 16) || 0;

/** The latest of the terms; 0 without any. There may be more of them than a call takes arguments. */
export const latestOf = (terms: readonly number[]): number => terms.reduce((latest, term) => Math.max(latest, term), 0);

/** A generation counts the roots of its term behind 20 bits: it is above all that earlier terms have used. */
const ROOTS = 2 ** 20;
export const firstGeneration = (term: number): number => term * ROOTS;
export const termOfGeneration = (generation: number): number => Math.floor(generation / ROOTS);
