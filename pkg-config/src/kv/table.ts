// The table of a key-value store.

/**
 * The template of the table of `snowglobe/kv`: a CreateTable request, with the TTL setting that removes expired items. A restore from
 * an archive turns TTL off, so expired items then keep their space until you call `db.updateTimeToLive(kvTable)`.
 */
export const kvTable = {
  TableName: 'SnowglobeKv' as const,
  BillingMode: 'PAY_PER_REQUEST' as const,
  AttributeDefinitions: [
    { AttributeName: 'pk', AttributeType: 'S' } as const,
    { AttributeName: 'sk', AttributeType: 'S' } as const,
  ],
  KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' } as const, { AttributeName: 'sk', KeyType: 'RANGE' } as const],
  TimeToLiveSpecification: { AttributeName: 'expires', Enabled: true },
};
