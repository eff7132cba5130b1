// The stored values that identify the state of a database. Every commit changes a root or the end of the journal, whichever isolate makes it.
// After a point-in-time recovery, a commit can repeat the key and the length of a lost one, so contents are compared. They include its time.

import { allSegmentsPrefix, archiveKey, cipherKey, journalPrefix, layoutMarkerKey } from '../../database/storage/keys.js';

/** A longer journal value has a single batch, and begins with its checksum, or with a unique nonce. */
const HEAD_BYTES = 8 * 1024;

interface Sample {
  readonly length: number;
  readonly head: Uint8Array;
}

/** A missing value has no sample. */
type Samples = Map<string, Sample | undefined>;

const sampleOf = (value: Uint8Array, bytes = HEAD_BYTES): Sample => ({
  length: value.length,
  head: value.buffer.byteLength > bytes ? value.slice(0, bytes) : value,
});

function isSame(a: Sample | undefined, b: Sample | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  for (let at = 0; at < a.head.length; at += 1) if (a.head[at] !== b.head[at]) return false;
  return a.length === b.length;
}

const areSame = (a: Samples, b: Samples): boolean =>
  a.size === b.size && [...a].every(([key, sample]) => b.has(key) && isSame(sample, b.get(key)));

/** It is plain data, so it can outlive its object. */
export class Fingerprint {
  /** Cleared once it may not describe the engine's state: after a failed call, the start of a checkpoint, or a segment's deletion. */
  isValid = true;
  /** The key of the newest journal value, or an empty string. */
  newestKey = '';
  readonly journalPrefix: string;
  readonly rootPrefix: string;
  /** The parts of that value. */
  readonly #journal: Samples = new Map();
  readonly #roots: Samples = new Map();
  /** The data key and the archive's progress, if the database has read them. */
  readonly #records: Samples = new Map();

  constructor(private readonly database: string) {
    this.journalPrefix = journalPrefix(database);
    this.rootPrefix = `${database}/manifest/`;
  }

  get recordKeys(): Iterable<string> {
    return this.#records.keys();
  }

  /** For the reads of a load. A later read could show a rollback that the engine has not seen. */
  noteRead(key: string, value: Uint8Array | undefined): void {
    if (!this.#journal.has(key) && !this.#roots.has(key) && !this.#records.has(key)) this.#note(key, value);
  }

  noteWrite(key: string, value: Uint8Array): void {
    if (key === this.newestKey) this.#journal.set(key, sampleOf(value));
    else if (key.startsWith(this.rootPrefix) || key.startsWith(allSegmentsPrefix(this.database))) this.isValid = false;
    else this.#note(key, value);
  }

  /** The engine forgets a deleted segment. No sample would show that the deletion was lost, so the segment would stay forever. */
  noteDeletion(key: string): void {
    if (key.startsWith(allSegmentsPrefix(this.database))) this.isValid = false;
  }

  #note(key: string, value: Uint8Array | undefined): void {
    if (key.startsWith(this.journalPrefix)) {
      if (value !== undefined && key > this.newestKey) this.#noteNewer(key, value);
    } else if (key.startsWith(this.rootPrefix)) {
      // The adapter writes that marker by itself, and the engine does not depend on it.
      if (value !== undefined && key !== layoutMarkerKey(this.database)) this.#roots.set(key, sampleOf(value));
    } else if (key === cipherKey(this.database) || key === archiveKey(this.database))
      this.#records.set(key, value && sampleOf(value, value.length));
  }

  #noteNewer(key: string, value: Uint8Array): void {
    const firstPart = key.replace(/\.\d+$/, '');
    if (firstPart !== this.newestKey) this.#journal.clear();
    this.newestKey = firstPart;
    this.#journal.set(key, sampleOf(value, key === firstPart ? HEAD_BYTES : 0));
  }

  hasSameJournal(other: Fingerprint): boolean {
    return areSame(this.#journal, other.#journal);
  }

  hasSameRoots(other: Fingerprint): boolean {
    return areSame(this.#roots, other.#roots);
  }

  hasSameRecords(other: Fingerprint): boolean {
    return areSame(this.#records, other.#records);
  }
}
