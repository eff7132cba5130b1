// The properties of a built-in storage that an opening needs, beyond the contract of an adapter. So no deployment has to name a storage's class.

import type { Settings } from '../options/options.js';
import type { CipherSession } from '../storage/encryption/encrypted-storage.js';
import type { WriteDeadline } from '../storage/write-deadline.js';
import type { Persistence } from './persistence.js';
import type { Found } from './recovery.js';

export type PersistenceArguments = ConstructorParameters<typeof Persistence>;

export interface StorageTraits {
  /** The name of its deployment in the platform, if its methods do not decide that. */
  readonly deployment?: string;
  /** The host's object, if several adapters can stand for one storage. */
  readonly identity?: object;

  /** Set if the storage applies the deadlines of reads and writes itself. */
  readonly writes?: WriteDeadline;
  /** Whether it rejects the late write of a former owner, although it is exclusive. */
  readonly hasFence?: boolean;
  /** Set if a load can take over the engine of an earlier instance, or skip a part of the journal. */
  readonly load?: {
    readonly continued: (Found & { readonly cipherSession?: CipherSession | undefined }) | undefined;
    journalAfter: string | undefined;
  };
  /** Replaces the constructor of `Persistence`. */
  persistence?(settings: Settings, ...args: PersistenceArguments): Persistence;
  /** Called with the lock, before anything is stored. @throws StorageError if the database must not be created */
  rejectNewName?(settings: Settings, isEmpty: () => Promise<boolean>): Promise<void>;
  /** Runs a rewrite of the whole database within the host's limits. */
  inSlices?(rewrite: () => Promise<void>): Promise<void>;

  /** Set if it supports the option `archive`. Only a directory may be an empty replacement of a lost one, which the archive must admit. */
  readonly archive?: 'directory' | 'object';

  /** Whether `create` is known to be a conditional write, in a binding that each request of a Worker calls for itself. */
  readonly isBinding?: boolean;
  /** Set if only a test double of this product can lack conditional writes. */
  readonly productName?: string;

  /** For `status()`. @throws if the host lacks the API */
  space?(): { usedBytes: number; limitBytes: number };
  /** For `status()`. @throws StorageError if the database's table is missing */
  layout?(database: string): 'table' | 'key-value';
}

const TRAITS = Symbol('storage traits');

/** To be called by a constructor. A proxy of the storage has its traits too, and a copy of its members does not. */
export function setTraits(storage: object, traits: StorageTraits): void {
  Object.defineProperty(storage, TRAITS, { value: traits, configurable: true });
}

/** It takes any value of the option `storage`. Like `instanceof`, it bypasses the `get` trap of a proxy, which may expect only strings. */
export function traitsOf(storage: object | string | null): StorageTraits {
  if (typeof storage !== 'object' || storage === null) return {};
  return Object.getOwnPropertyDescriptor(storage, TRAITS)?.value ?? traitsOf(Object.getPrototypeOf(storage));
}
