// The tables of one board. After a change here, each board adds the new tables and indexes when it next wakes.

export interface Task {
  id: string;
  title: string;
  state: 'open' | 'done';
  /** Epoch milliseconds. */
  createdAt: number;
  /** Epoch seconds. Only done tasks have it. */
  expires?: number;
}

export interface Activity {
  feed: 'all';
  /** Sorts by time, and identifies the stream record. */
  position: string;
  action: 'Added' | 'Completed' | 'Reopened' | 'Deleted' | 'Expired';
  title: string;
  /** Epoch seconds. */
  time: number;
  expires: number;
}

export const tasks = {
  TableName: 'Tasks',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [
    { AttributeName: 'id', AttributeType: 'S' },
    { AttributeName: 'state', AttributeType: 'S' },
    { AttributeName: 'createdAt', AttributeType: 'N' },
  ],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  GlobalSecondaryIndexes: [
    {
      IndexName: 'ByState',
      KeySchema: [
        { AttributeName: 'state', KeyType: 'HASH' },
        { AttributeName: 'createdAt', KeyType: 'RANGE' },
      ],
      Projection: { ProjectionType: 'ALL' },
    },
  ],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
  TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' },
};

export const activity = {
  TableName: 'Activity',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [
    { AttributeName: 'feed', AttributeType: 'S' },
    { AttributeName: 'position', AttributeType: 'S' },
  ],
  KeySchema: [
    { AttributeName: 'feed', KeyType: 'HASH' },
    { AttributeName: 'position', KeyType: 'RANGE' },
  ],
  TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' },
};
