// Lets `snowglobe/sync/server` recognise a spread database behind a connection, also from another bundle.

/** A method of `connect()`'s result. Once the database has split, it returns an object that the isolate's connections share. */
export const SHARD_MAP: unique symbol = /* @__PURE__ */ Symbol.for('snowglobe.shardMap');
