// The table of these tests.

export const TableName = 'Counters';
export const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
};

export const optionsOf = (directory, options) => ({
  name: 'shop',
  storage: { directory, followers: true },
  template,
  ...options,
});

const increment = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 }, ReturnValues: 'UPDATED_NEW' };

export const add = async (db, id = 'n') =>
  (await db.documentClient().update({ TableName, Key: { id }, ...increment })).Attributes.n;
export const read = async (db, id = 'n') => (await db.documentClient().get({ TableName, Key: { id } })).Item?.n;
