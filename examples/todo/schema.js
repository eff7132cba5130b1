// Shared by the page and the Worker.

/** The partition key of the shared list. A partition is the unit of subscription and authorization. */
export const SHARED_OWNER = 'household';

export const template = [
  {
    TableName: 'Task',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [
      { AttributeName: 'owner', AttributeType: 'S' },
      { AttributeName: 'made', AttributeType: 'N' },
    ],
    KeySchema: [
      { AttributeName: 'owner', KeyType: 'HASH' },
      { AttributeName: 'made', KeyType: 'RANGE' },
    ],
  },
];
