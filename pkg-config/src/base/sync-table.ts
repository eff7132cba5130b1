/** The table in which `snowglobe/sync/server` keeps its state. */
export const SYNC_TABLE = 'SnowglobeSync';

/** The item that has the label of the stream that a table's logs have followed. Its format is permanent. */
export const streamRecordKey = (table: string) => ({
  TableName: SYNC_TABLE,
  Key: { pk: { S: `stream#${table}` }, sk: { N: '0' } },
});
