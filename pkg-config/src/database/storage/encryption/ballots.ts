// Stores the key of a new database where several processes may open it at once. A storage has no conditional write, and a second key would
// make everything encrypted with the first unreadable. So the processes agree on one value before any of them writes it, by single-decree
// Paxos with the storage as the only acceptor:
//
// 1. Store a ballot, then list. Yield to a higher ballot; otherwise adopt the value of the highest proposal, if there is one.
// 2. Store the proposal, then list. Without a higher ballot, the value is chosen: every later ballot will find and adopt it.
//
// No process waits for another, so a crash blocks none of them.

import { backoffMs } from '../../../base/backoff.js';
import { delay } from '../../../base/host-timers.js';
import { StorageError } from '../../../base/storage-error.js';
import type { StorageAdapter } from '../adapter.js';
import { ballotKey } from '../keys.js';
import { getValue, storedKeys } from '../values.js';
import { WRAPPED_BYTES } from './wrapped-key.js';

const PROPOSAL = '.proposal';
const ATTEMPTS_MAX = 20;
const BACKOFF_MS = { first: 4, max: 1_000 };

export const isProposal = (key: string): boolean => key.endsWith(PROPOSAL);

/** The ballots under one prefix. */
export class Ballots {
  constructor(
    private readonly storage: StorageAdapter,
    private readonly database: string,
    private readonly prefix: string,
  ) {}

  /** Stores `wrapped`, or the value of another process, under `name`, unless a key `exists` by then. */
  async agree(name: string, wrapped: Uint8Array, exists: () => Promise<boolean>): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const chosen = await this.#propose(wrapped);
      // Ballots are deleted only after the key is stored. If it is absent now, the listings above were complete.
      if (await exists()) return;
      if (chosen !== undefined) return this.storage.put(name, chosen);
      await delay(Math.random() * backoffMs(BACKOFF_MS, attempt));
    }
    throw new StorageError('busy', `other processes are creating the database "${this.database}". Retry opening it`);
  }

  /** Stores a ballot above all others, and returns its key. */
  async start(): Promise<string> {
    const highest = (await this.#list()).at(-1);
    const round = highest === undefined ? 0 : Number.parseInt(highest.slice(this.prefix.length), 16) + 1;
    const ballot = ballotKey(this.prefix, round, crypto.getRandomValues(new Uint32Array(1))[0]!);
    await this.storage.put(ballot, new Uint8Array(1));
    return ballot;
  }

  async clear(): Promise<void> {
    for (const key of await this.#list()) await this.storage.delete(key);
  }

  /** Runs one ballot. Returns the chosen value, or undefined if a higher ballot has interfered. */
  async #propose(own: Uint8Array): Promise<Uint8Array | undefined> {
    const proposal = (await this.start()) + PROPOSAL;
    const isOutbid = (keys: readonly string[]): boolean => keys.some((key) => key > proposal);
    const keys = await this.#list();
    if (isOutbid(keys)) return undefined;
    const value = (await this.#latestProposal(keys)) ?? own;
    await this.storage.put(proposal, value);
    return isOutbid(await this.#list()) ? undefined : value;
  }

  /** A torn proposal was never chosen. */
  async #latestProposal(keys: readonly string[]): Promise<Uint8Array | undefined> {
    for (const key of keys.filter(isProposal).reverse()) {
      const value = await getValue(this.storage, key);
      if (value?.length === WRAPPED_BYTES) return value;
    }
    return undefined;
  }

  /** Excludes the ballots under longer prefixes. */
  async #list(): Promise<string[]> {
    const keys = await storedKeys(this.storage, this.database, this.prefix);
    return keys.filter((key) => /^\w{8}-\w{8}/.test(key.slice(this.prefix.length)));
  }
}
