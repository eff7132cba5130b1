export interface ShippingStatus {
  readonly intervalMs: number;
  readonly unshippedBytes: number;
  readonly unshippedSince?: number;
  readonly error?: string;
  /** Set after a conflict. */
  readonly isStopped?: true;
  readonly isKeyPending?: true;
  /** The latest one. It has no end until a new base is uploaded. */
  readonly gap?: { readonly from: number; readonly to?: number };
}

export interface Shipping {
  /**
   * Resolves when all acknowledged writes are restorable; with `base`, from a base alone. It does not wait for a backoff. `restart`
   * begins a new incarnation.
   */
  flush(options?: { base?: boolean; restart?: boolean }): Promise<{ shard: number; log: number; group: number }>;
  /** Takes the last date before the clock was set back. */
  noteClockStep(from: number): void;
  status(): ShippingStatus;
  /** This database's own, once it is stored. It does not call the bucket. */
  incarnation(): Promise<string>;
  /** Resolves when no upload is in flight, unless the bucket hangs. None follows. */
  stop(): Promise<void>;
}
