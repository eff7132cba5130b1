// Lets `snowglobe/sync/server` recognise a spread database behind a connection, also from another bundle.

/** A property of `connect()`'s result. It is set once the database has split, to an object that the isolate's connections share. */
export const SHARD_MAP: unique symbol = /* @__PURE__ */ Symbol.for('snowglobe.shardMap');
