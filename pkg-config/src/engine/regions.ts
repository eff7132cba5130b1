// What regions need of the wasm module, which makes all decisions of the replication protocol.

/** Rows on their way to another region. */
export interface ReplicationBatch {
  /** Its part of the backlog, until it is delivered: see {@link RegionEngine.forgetVersions}. */
  readonly oldest: number;
  readonly rows: number;
  free(): void;
}

/** An engine among others. */
export interface RegionEngine {
  /** Shares the clock that orders the writes of both regions. */
  joinRegion(other: RegionEngine): void;
  /** Whether something has happened since the last call for which all pairs of regions are to be coordinated. */
  needsCoordination(): boolean;
  /** Does what the definitions of this region's global tables need of another region. Returns when it is to be called again in any case. */
  coordinate(now: number, other: RegionEngine): number | undefined;
  /** Applies what was received. Returns whether something is still to be applied. */
  settleGlobal(now: number): boolean;
  takeBatch(to: string): ReplicationBatch | undefined;
  /** Another region has got what was written here. */
  noteArrival(now: number, to: string, batch: ReplicationBatch): void;
  /** Returns how many more writes of this region are lost, because later ones did not know of them. It can be below 0. */
  receiveBatch(now: number, batch: ReplicationBatch): number;
  /** A mark for the present state, if other regions wait for it to be stored. */
  storageMark(): number | undefined;
  noteStored(mark: number): void;
  /** Whether a request with a timeout waits for this region's storage. */
  isStorageAwaited(): boolean;
  /** The lowest count among the versions that this region has yet to send, apply or store. */
  backlog(): number;
  /** Forgets the versions that no region needs any more. `horizon` is the minimum over all backlogs and all batches in flight. */
  forgetVersions(horizon: number): void;
}
