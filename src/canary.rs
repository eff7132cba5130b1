//! Mistakes that can be put into the protocol on purpose: each proves that the simulator would find it. Only tests do that, and where the
//! package runs there are none.

/// A mistake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Canary {
    /// A follower acknowledges the end of its log, whoever it comes from.
    AcknowledgeAll,
    /// A follower applies the end of its log, whoever it comes from.
    ApplyAll,
    /// Two replicas can lead under one ballot.
    SharedBallots,
    /// A leader answers reads when its lease has ended.
    ReadAfterLease,
    /// A replica that has just started promises at once.
    PromiseAfterRestart,
    /// A leader serves before its first entry is committed.
    ServeEarly,
    /// Grants leave no room for clocks that leap.
    NoRoomForClocks,
    /// A write that is sent again is judged again.
    NoSessions,
    /// A new leader does not know what transactions hold.
    ForgetHeld,
    /// A new leader does not know how far an index is.
    ForgetSources,
    /// A new leader trims its log before those who read it are back.
    TrimEarly,
    /// A mirror that parts from its leader does not know that it has applied the newest entry.
    PartBehind,
    /// A shard serves hashes outside its stored range.
    ServeAnyHash,
    /// A new shard serves before it is activated.
    ServeBeforeActivation,
    /// A participant does not store its locks.
    VolatileLocks,
    /// A participant releases its locks without asking the lead.
    UnlockOnTimeout,
    /// A lead commits after it has told a participant that the transaction is cancelled.
    CommitAbandoned,
    /// A lead does not store its decision.
    VolatileDecision,
    /// A participant applies a decision to a repeated prepare.
    IgnoreNonce,
    /// A read transaction does not validate its reads.
    SkipValidation,
    /// TTL deletes rows that are locked, held or on another shard.
    ExpireAnyRow,
    /// Index changes are not stored with the write that causes them.
    VolatileOutbox,
    /// A shard applies repeated index changes again.
    ReapplyIndexChanges,
    /// A split does not copy the changes that follow its scan.
    SplitWithoutChanges,
    /// A split does not wait for locks and decisions.
    SplitWithLocks,
    /// A split does not wait for the index changes of the moving rows.
    SplitWithOutbox,
    /// A split does not hand over idempotency tokens.
    SplitWithoutTokens,
    /// A split does not hand over the numbers of applied index changes.
    SplitWithoutSenders,
    /// A new shard applies a piece that a later one has overtaken.
    ApplyLatePieces,
    /// The root responds before all shards have a new catalog.
    SkipCatalogPush,
    /// Table operations see a change that not all shards have as complete.
    SkipTransitions,
    /// A shard serves after a load without asking its witness.
    SkipWitness,
    /// A verification does not hold back the index changes after its snapshot.
    VerifyWithoutCut,
    /// A child that late messages have created and retired is never erased.
    KeepRetiredOrphan,
    /// A commit decision does not depend on the votes.
    CutWithoutVotes,
    /// Applying a decision does not depend on the lead.
    CutWithoutDecision,
    /// Deleting a decision does not depend on the acknowledgments.
    CutWithoutAcknowledgments,
    /// The commit of a split does not depend on the last piece.
    CutWithoutLastPiece,
    /// The activation of a child does not depend on its parent.
    CutWithoutActivation,
    /// Installing a catalog does not depend on its sender.
    CutWithoutCatalog,
    /// A retired lead deletes a decision that is not acknowledged.
    RetireWithoutDecisions,
    /// The revision of a retired shard does not advance.
    RetireWithoutRevisions,
    /// A restore uses locks and decisions whose removal it has not read.
    RestoreStaleLocks,
    /// A restore reads rows outside a shard's stored range.
    RestoreAnyHash,
    /// A restore does not complete committed transactions.
    RestoreWithoutDecisions,
    /// A restore applies a decision to a repeated prepare.
    RestoreAnyNonce,
    /// A batch commits a new table whose rows are in segments.
    BatchWithStoredRows,
    /// A commit by checkpoint takes no batch number.
    RewriteWithoutNumber,
    /// A commit by checkpoint is not repeated after a failure.
    ForgetFailedRewrite,
    /// A checkpoint continues although its last batch has failed.
    CheckpointDuringOutage,
    /// The segment that a merge is writing counts as garbage.
    CollectMergeOutput,
    /// A merge writes a segment between a catalog and its root, where the next owner does not look for it.
    MergeAfterCatalog,
    /// A merge step is applied to every tree with its inputs and position, whatever that tree's output.
    MergeIntoOtherOutput,
    /// A merge step loses the last entry that it has read.
    MergeLosesEntry,
    /// A merge step drops an input that has entries left.
    MergeDropsInput,
    /// A flush that has yielded skips an entry.
    FlushSkipsEntry,
    /// A backfill skips a row after each of its runs.
    BackfillSkipsRow,
    /// The last segment of a catalog counts as garbage.
    CollectListedSegment,
    /// An instance of a shared store journals no old image of a row that another one may be flushing.
    ExpectNoCheckpoint,
    /// Merges run jointly although one of them has passed damage.
    JoinAfterDamage,
    /// A side run extends the output of an incomplete merge above it.
    ExtendMergingRun,
    /// A checkpoint that leaves plaintext counts as the last one.
    ForgetPlaintext,
    /// Only merges encrypt existing segments.
    EncryptOnlyByMerges,
    /// A tree that a full storage has skipped counts as erased.
    ForgetSkippedTree,
    /// A tree that retains a damaged segment counts as erased.
    ForgetRetainedRun,
    /// A fork shares its bases with its origin.
    ForkSharesBases,
    /// The changes of an attempt count as stored, so its engine can be kept for the next opening.
    AttemptCountsAsSaved,
    /// An attempt begins without a batch of its epoch.
    AttemptWithoutBatch,
    /// Each staged checkpoint has a number of its own.
    AttemptTakesCheckpointNumbers,
    /// The batches of an attempt take numbers.
    AttemptTakesBatchNumbers,
    /// The segments of an attempt are deleted although its root may be stored.
    DiscardAfterRoot,
}

#[cfg(not(target_arch = "wasm32"))]
thread_local! {
    static PUT_IN: std::cell::Cell<Option<Canary>> = const { std::cell::Cell::new(None) };
}

/// Puts a mistake into every replica of this thread, or takes it out again.
#[cfg(not(target_arch = "wasm32"))]
pub fn put_in(canary: Option<Canary>) {
    PUT_IN.set(canary);
}

/// True if a mistake was put in.
#[cfg(not(target_arch = "wasm32"))]
#[inline]
pub(crate) fn is_in(canary: Canary) -> bool {
    PUT_IN.get() == Some(canary)
}

/// There are none.
#[cfg(target_arch = "wasm32")]
#[inline(always)]
pub(crate) const fn is_in(_: Canary) -> bool {
    false
}
