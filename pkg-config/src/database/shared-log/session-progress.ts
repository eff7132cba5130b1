// A write can be committed while an earlier read is still loading blocks on its snapshot. That read must not execute again, or it would see
// the write. It need not either: the same commit shows that its snapshot was stored and current.

/** How far the requests of one session have got. Each field is a value of `Session.lastOrder`. */
export class SessionProgress {
  /** The last write that was executed. All earlier reads have taken their snapshots. */
  written = 0;
  /** The last write of the commit in flight, and the round of that commit. */
  committing: { readonly order: number; readonly round: Promise<void> } | undefined;
  /** The last write that was committed. */
  committed = 0;
  /** The requests up to here arrived before the log was last read to its end. */
  confirmed = 0;
  /** Rounds wait for the requests up to here. */
  starving = 0;
}
