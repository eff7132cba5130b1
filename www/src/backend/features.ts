// What a target supports beyond tables and items.

export const ALL_FEATURES = {
  /** `watch()` and `control()`. */
  cluster: true,
  /** `measured()` and `autoscale()`. */
  metrics: true,
  /** `requests()`. */
  requestLog: true,
  /** `buckets()`, and the exports and imports that use them. */
  buckets: true,
  /** `callThen()`. */
  pastReads: true,
  /** Without it, `scanUnmetered()` is an ordinary read, which consumes capacity. */
  unmeteredReads: true,
  /** `status()`. */
  status: true,
  streams: true,
  /** On-demand backups and point-in-time recovery. */
  backups: true,
  partiql: true,
  vectorIndexes: true,
  ttl: true,
  tags: true,
};

export type Features = Readonly<typeof ALL_FEATURES>;

export const NO_FEATURES = Object.fromEntries(Object.keys(ALL_FEATURES).map((name) => [name, false])) as Features;
