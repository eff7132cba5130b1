// Knows which records each subscription is owed, from the writes and the clock alone. Its state is plain data, so a fixture can hold it.

export const RETENTION_MS = 24 * 3_600_000;

export function check(holds, message) {
  if (!holds) throw new Error(message);
}

export class Oracle {
  /** By table: `{ streams: [{ enabledAt, disabledAt }], isSplit }`. */
  tables = {};
  /** By id: `{ table, stream, key, expiresAt }`. A drop lowers `expiresAt`. */
  records = [];
  /**
   * By name: `{ table, owed, gaps, positioned }`. Without a table, it reads all of them. `gaps` has the time of the last successful `onGap`
   * by table, and `positioned` the streams in which 0.6.0 would have a position. `owed` has an entry by record:
   *
   *   isAttempted   the handler has seen it
   *   handledAt     when the handler has first succeeded
   *   isSettled     its loss justifies no further `onGap`
   *   isUndecided   the stored state does not show its loss
   */
  subscriptions = {};

  isRecording(table) {
    return table in this.tables && this.tables[table].streams.at(-1).disabledAt === undefined;
  }

  hasStream(table) {
    return table in this.tables && !(this.tables[table].streams.at(-1).disabledAt + RETENTION_MS <= Date.now());
  }

  enable(table) {
    this.tables[table] ??= { streams: [], isSplit: false };
    this.tables[table].streams.push({ enabledAt: Date.now() });
  }

  disable(table) {
    this.tables[table].streams.at(-1).disabledAt = Date.now();
  }

  dropClosedStreams() {
    for (const record of this.records) {
      if (this.tables[record.table].streams[record.stream].disabledAt)
        record.expiresAt = Math.min(record.expiresAt, Date.now());
    }
  }

  /** Returns the id of its record. */
  write(table, key) {
    const stream = this.tables[table].streams.length - 1;
    const id = this.records.push({ table, stream, key, expiresAt: Date.now() + RETENTION_MS }) - 1;
    for (const own of Object.values(this.subscriptions)) if ((own.table ?? table) === table) own.owed[id] = {};
    return id;
  }

  register(name, { table, startingPosition }) {
    const own = { table, owed: {}, gaps: {}, positioned: [] };
    this.subscriptions[name] = own;
    const isLatest = (record) => record.table === table && record.stream === this.tables[table].streams.length - 1;
    if (startingPosition === 'LATEST') {
      own.positioned = Object.entries(this.tables).map(([name, { streams }]) => `${name} ${streams.length - 1}`);
      return;
    }
    for (const [id, record] of this.records.entries()) {
      if (record.expiresAt > Date.now() && (table === undefined || isLatest(record))) own.owed[id] = {};
    }
  }

  #owed(name) {
    return Object.entries(this.subscriptions[name].owed).map(([id, state]) => ({ id: Number(id), state, ...this.records[id] }));
  }

  #isReported(name, { table, expiresAt }) {
    return this.subscriptions[name].gaps[table] >= expiresAt;
  }

  /** Its stream was removed before the table had another, or a later one was. */
  #hasNoTrace({ table, stream }) {
    return this.tables[table].streams.some(({ disabledAt }, at, all) => {
      const removedAt = disabledAt + RETENTION_MS;
      return at >= stream && removedAt <= Date.now() && !(all[at + 1]?.enabledAt < removedAt);
    });
  }

  #checkReported(name, record, message) {
    const isExcused = record.state.isUndecided || (this.#hasNoTrace(record) && !record.state.isWatched);
    check(isExcused || this.#isReported(name, record), `hidden gap: ${name} has missed record ${record.id}, ${message}`);
  }

  /** A failing batch of a removed stream does not delay the next stream. The gap is reported once that batch has succeeded. */
  #isBehindRetry(name, record) {
    const isRetried = ({ table, stream, state }) =>
      table === record.table && stream === record.stream && state.isAttempted && state.handledAt === undefined;
    return this.#hasNoTrace(record) && this.#owed(name).some(isRetried);
  }

  /** The handler is called with a record. */
  attempt(name, id) {
    const state = this.subscriptions[name].owed[id];
    check(state !== undefined, `delivery: ${name} is not owed record ${id}`);
    state.isAttempted = true;
    const { table, key } = this.records[id];
    for (const earlier of this.#owed(name)) {
      const isSkipped = earlier.id < id && earlier.table === table && earlier.key === key && !earlier.state.isAttempted;
      if (isSkipped && earlier.expiresAt <= Date.now() && !this.#isBehindRetry(name, earlier))
        this.#checkReported(name, earlier, `and gets ${id} before onGap`);
    }
  }

  handle(name, id) {
    const own = this.subscriptions[name];
    own.owed[id].handledAt ??= Date.now();
    const { table, stream } = this.records[id];
    if (!own.positioned.includes(`${table} ${stream}`)) own.positioned.push(`${table} ${stream}`);
  }

  checkGap(name, table) {
    if (this.subscriptions[name].undecided?.includes(table)) return;
    const isLost = ({ state, expiresAt }) => expiresAt <= (state.handledAt ?? Date.now()) && !state.isSettled;
    check(
      this.#owed(name).some((record) => record.table === table && isLost(record)),
      `false gap: ${name} has missed nothing more of ${table}`,
    );
  }

  noteGap(name, table) {
    this.subscriptions[name].gaps[table] = Date.now();
  }

  /** A subscription without failures has had time for all its work. */
  audit(name) {
    this.subscriptions[name].undecided = undefined;
    for (const record of this.#owed(name)) {
      if (record.state.handledAt === undefined && !record.state.isSettled) {
        check(record.expiresAt <= Date.now(), `delivery: ${name} has not got record ${record.id}`);
        this.#checkReported(name, record, 'without onGap');
      }
      record.state.isSettled = true;
    }
  }

  /** With one stream and partition, nothing repeats a gap, even while the handler fails. */
  settleReported(name) {
    for (const record of this.#owed(name)) {
      const { streams, isSplit } = this.tables[record.table];
      if (!isSplit && streams.length === 1 && !streams[0].disabledAt && this.#isReported(name, record))
        record.state.isSettled = true;
    }
  }

  /** While a subscription stays open in one process, it remembers the records of removed streams. */
  watch(name, isOpen) {
    for (const { state, expiresAt } of this.#owed(name))
      state.isWatched = isOpen && (state.isWatched || expiresAt > Date.now());
  }

  /** 0.6.0 has had the subscription open, and may have passed these records. */
  excuseExpired(name) {
    for (const { state, expiresAt } of this.#owed(name)) state.isUndecided ||= expiresAt <= Date.now();
  }

  /** 0.6.0 has positions only in the shards that it has read, and in those of a start at `LATEST`. */
  update() {
    for (const [name, own] of Object.entries(this.subscriptions)) {
      const { positioned } = own;
      // It drops the position in an expired parent, and lists that shard again at each load. So the next read may report it, as 0.6.0 does.
      const hasExpiredParent = ({ table, expiresAt }) => this.tables[table].isSplit && expiresAt <= Date.now();
      own.undecided = this.records.filter(hasExpiredParent).map(({ table }) => table);
      for (const { state, table, stream } of this.#owed(name)) {
        const { isSplit, streams } = this.tables[table];
        const isRemoved = streams[stream].disabledAt + RETENTION_MS <= Date.now();
        state.isUndecided ||= isSplit || isRemoved || !positioned.includes(`${table} ${stream}`);
      }
    }
  }
}
