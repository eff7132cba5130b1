export interface ShippingStatus {
  readonly intervalMs: number;
  readonly unshippedBytes: number;
  readonly unshippedSince?: number;
  readonly error?: string;
  /** Set after a conflict. */
  readonly isStopped?: true;
  /** Set while nothing shows that the bucket has ever worked for this database. */
  readonly isUnproven?: true;
  /** Set from the start of the database's restore until its end is uploaded. That withdraws any gap, and ends the restored history. */
  readonly isRestoring?: true;
  readonly isKeyPending?: true;
  readonly hasFoundDamage?: true;
  /** The latest one. It has no end until a new base is uploaded. */
  readonly gap?: { readonly from: number; readonly to?: number };
}

/** The result of one shard's last check, and of its uploads since. */
export interface ArchiveVerdict {
  readonly incarnation: string | undefined;
  /** Why there is no recent result. */
  readonly error: string | undefined;
  /** The other live incarnations with items. */
  readonly rivals: readonly string[];
  readonly needsPreviousKey: boolean;
  /** The period and the backups that missing objects affect. There is no `to` while that includes the latest state. */
  readonly loss: { readonly from: number | undefined; readonly to: number | undefined; readonly backups: number } | undefined;
  /** Set if the bucket lacks the shard's commits from this time on. */
  readonly incompleteFrom: number | undefined;
  readonly window: (Period & { readonly gaps: readonly Period[]; readonly checkedAt: number }) | undefined;
}

interface Period {
  readonly from: number;
  readonly to: number;
}

export interface FlushOptions {
  /** Makes the writes restorable from a base alone. */
  readonly base?: boolean;
  /** First begins a new incarnation; or the given one, unless that or a later one has begun. That skips {@link Shipping.checkRestart}. */
  readonly restart?: boolean | string;
}

export interface Shipping {
  /** Resolves when all acknowledged writes are restorable. It does not wait for a backoff. */
  flush(options?: FlushOptions): Promise<{ shard: number; log: number; group: number }>;
  /** Rejects if the full copy for a new incarnation cannot be read. */
  checkRestart(): Promise<void>;
  /** The last commit batch in the database's own storage. */
  readonly storedBatch: number;
  /** Whether uploads work, but are so far behind that further writes risk a gap. */
  readonly isBehind: boolean;
  /** The retention period. */
  readonly days: number;
  /** The number of the last log value that it has uploaded. */
  readonly lastLog: number | undefined;
  /** Takes the last date before the clock was set back, and the first one after that. */
  noteClockStep(from: number, to: number): void;
  status(): ShippingStatus;
  /** Checks the bucket, unless the verdict is recent. It never rejects. */
  refreshVerdict(): Promise<void>;
  verdict(): ArchiveVerdict;
  /** Schedules a check, after a change to the bucket. */
  recheck(): void;
  /** This database's own, once it is stored. It does not call the bucket. */
  incarnation(): Promise<string>;
  /** The same, if a restart has begun it. It then overrides that of the host. */
  readonly forkedIncarnation: string | undefined;
  /** Resolves when no upload is in flight, unless the bucket hangs. None follows. */
  stop(): Promise<void>;
}
