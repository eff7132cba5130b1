// The model of one item or setting: every version that was ever written, and which of them a read may still return.
//
// Time is a counter of events. A response is evidence that a version was current at some moment between the request and the response. That
// supersedes every other version that was known to be applied before the request. A consistent read must return a version that was not
// superseded when the read began.
//
// A view is a place with one order of versions. Local and STRONG tables have one; an EVENTUAL table has one per region.

const NEVER = Number.POSITIVE_INFINITY;

let counter = 0;
export const tick = () => ++counter;

export class Version {
  /** When the write was acknowledged. */
  acknowledged = NEVER;
  /** Set if the response said that nothing was written. */
  isRejected = false;
  /** When a write in another region won over it, as far as replication will show. */
  outdated = NEVER;

  /** `label` identifies the value, and is undefined for an absent item. */
  constructor(label, views, details = {}) {
    this.label = label;
    this.start = tick();
    /** Per view: when it was known to have been applied, if at all. */
    this.applied = Array(views).fill(NEVER);
    /** Per view: when it was known not to be current any more. */
    this.superseded = Array(views).fill(NEVER);
    /** When a read showed that TTL had deleted it. */
    this.expired = NEVER;
    Object.assign(this, details);
  }

  get isAcknowledged() {
    return this.acknowledged !== NEVER;
  }

  toString() {
    return `${this.label ?? 'absent'} (${this.isAcknowledged ? 'acknowledged' : this.wasRead ? 'read' : 'unconfirmed'})`;
  }
}

export class Register {
  constructor(views = 1) {
    this.views = views;
    const initial = new Version(undefined, views);
    initial.applied.fill(0);
    initial.acknowledged = 0;
    this.versions = [initial];
  }

  /** To be called before a write is sent. */
  begin(label, details) {
    const version = new Version(label, this.views, details);
    this.versions.push(version);
    return version;
  }

  /** Takes in a change that has just happened, in a register with one view. */
  set(label) {
    this.acknowledge(this.begin(label), 0);
  }

  /** To be called before a write is sent again that may not have been applied. */
  retry(version) {
    if (version.isAcknowledged || version.wasRead) return;
    version.applied.fill(NEVER);
    version.superseded.fill(NEVER);
  }

  acknowledge(version, view) {
    version.acknowledged = Math.min(version.acknowledged, tick());
    this.#witness([version], view, version.start);
  }

  /** The versions that a read which began at `start` may return. */
  current(view, start) {
    return this.versions.filter((version) => !version.isRejected && version.superseded[view] > start);
  }

  /**
   * Takes in a consistent read that began at `start`. `mayExpire(version)` says whether TTL may have deleted a version. Returns what is
   * wrong with it, or undefined.
   */
  read(label, view, start, mayExpire = () => false) {
    const current = this.current(view, start);
    const matches = current.filter((version) =>
      version.label === label ? version.expired > start : label === undefined && mayExpire(version),
    );
    if (matches.length === 0) return `got ${label ?? 'absent'}, expected ${current.join(' or ')}`;
    this.#witness(matches, view, start);
    if (matches.length > 1) return undefined;
    matches[0].wasRead = true;
    if (matches[0].label !== label) matches[0].expired = Math.min(matches[0].expired, tick());
    return undefined;
  }

  /** Takes in a version that may be stale, such as a stream record. It must survive a crash like an acknowledged write. */
  observe(version, view) {
    version.wasRead = true;
    this.#witness([version], view, version.start);
  }

  /** Nothing that was written so far can be applied later, and all views agree on what has lost. */
  settle() {
    const now = tick();
    for (const version of this.versions) {
      const hasLost = Math.min(version.outdated, ...version.superseded) !== NEVER;
      for (let view = 0; view < this.views; view += 1) {
        version.applied[view] = Math.min(version.applied[view], now);
        if (hasLost) version.superseded[view] = Math.min(version.superseded[view], now);
      }
    }
  }

  /** Forgets what became known after a moment: a crash with relaxed durability may have taken it back. */
  forgetAfter(moment) {
    const kept = (known) => (known > moment ? NEVER : known);
    for (const version of this.versions) {
      version.applied = version.applied.map(kept);
      version.superseded = version.superseded.map(kept);
      version.acknowledged = kept(version.acknowledged);
      version.outdated = kept(version.outdated);
      version.expired = kept(version.expired);
      version.wasRead &&= version.applied.some((known) => known !== NEVER);
    }
  }

  /** One of `matches` was current between `start` and now. */
  #witness(matches, view, start) {
    const now = tick();
    for (const version of this.versions) {
      if (version.applied[view] < start && !matches.includes(version)) {
        version.superseded[view] = Math.min(version.superseded[view], now);
      }
    }
    if (matches.length === 1) matches[0].applied[view] = Math.min(matches[0].applied[view], now);
  }
}
