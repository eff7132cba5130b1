// The keys under which a database is stored. Numbers are hexadecimal with leading zeros, so that key order is their order.
//
// | Key, behind the database's name | Holds |
// |---|---|
// | `manifest/{generation}` | the root of a checkpoint, or the manifest of a snapshot of version 2 |
// | `page/{term}-{number}` | rows, changes of a stream, or a catalogue |
// | `journal/{term}-{first group}-{attempt}` | groups |
// | `key` | the key of an encrypted database |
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
export const journalKey = (database: string, term: number, first: number, attempt: number): string =>
  `${journalPrefix(database)}${hex(term, 8)}-${hex(first, 12)}-${hex(attempt, 4)}`;

/** Where the key of an encrypted database is. */
export const cipherKey = (database: string): string => `${database}/key`;

export const ballotPrefix = (database: string): string => `${database}/ballot/`;
export const ballotKey = (database: string, round: number, owner: number): string =>
  `${ballotPrefix(database)}${hex(round, 8)}-${hex(owner, 8)}`;
export const ballotRound = (database: string, key: string): number =>
  Number.parseInt(key.slice(ballotPrefix(database).length), 16) || 0;

/** The key of a part of a long value. */
export const partKey = (key: string, part: number): string => (part === 0 ? key : `${key}.${part}`);

/** What a key of the journal says; undefined for a later part, and for keys of something else. */
export function journalValue(database: string, key: string): { term: number; first: number } | undefined {
  const found = /^([0-9a-f]{8,})-([0-9a-f]{12,})-[0-9a-f]+$/.exec(key.slice(journalPrefix(database).length));
  return found === null ? undefined : { term: Number.parseInt(found[1]!, 16), first: Number.parseInt(found[2]!, 16) };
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
