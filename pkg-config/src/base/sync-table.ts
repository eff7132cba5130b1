/** The table in which `snowglobe/sync/server` keeps its state. */
export const SYNC_TABLE = 'SnowglobeSync';
