/** The definition of a table with the partition key `id`. */
export const keyed = (TableName) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
});

/** The update that appends `n` to the list `seen` of an item. */
export const appending = (TableName, id, n) => ({
  TableName,
  Key: { id },
  UpdateExpression: 'SET seen = list_append(if_not_exists(seen, :none), :n)',
  ExpressionAttributeValues: { ':none': [], ':n': [n] },
});

const keys = (hash, range) => [
  { AttributeName: hash, KeyType: 'HASH' },
  { AttributeName: range, KeyType: 'RANGE' },
];

export const posts = {
  TableName: 'Posts',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: Object.entries({ topic: 'S', id: 'N', author: 'S', votes: 'N' }).map(
    ([AttributeName, AttributeType]) => ({
      AttributeName,
      AttributeType,
    }),
  ),
  KeySchema: keys('topic', 'id'),
  GlobalSecondaryIndexes: [{ IndexName: 'byAuthor', KeySchema: keys('author', 'id'), Projection: { ProjectionType: 'ALL' } }],
  LocalSecondaryIndexes: [
    { IndexName: 'byVotes', KeySchema: keys('topic', 'votes'), Projection: { ProjectionType: 'KEYS_ONLY' } },
  ],
};
