// Synchronous reads, which only built-in storages offer: they run inside a call of the engine.

export const readInto = Symbol('readInto');

/** A storage that can read without waiting. */
export interface DirectStorage {
  readonly hasBilledReads?: boolean;
  /** Fills `target` with the bytes of a value from `offset` on. Returns false if there are fewer. It must not call the engine. */
  [readInto](key: string, offset: number, target: Uint8Array): boolean;
}

export const isDirect = (storage: object): storage is DirectStorage => readInto in storage;
