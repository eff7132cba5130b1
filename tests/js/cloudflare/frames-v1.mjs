// Version 1 of the RPC frames, in the order of one conversation with a table `Orders`. Workers and objects of two releases overlap in a
// deployment, so never change these bytes. If the encoding changes, add a version.

const base64 = (text) => Uint8Array.from(atob(text), (character) => character.charCodeAt(0));

/** The frame of an HTTP request with the field `isTrusted`, which an object without `credentials` requires. */
export function trusted(frame) {
  const result = Uint8Array.from([...frame, 9, ...new TextEncoder().encode('isTrusted'), 2]);
  // The map's length and the number of its fields.
  new DataView(result.buffer).setUint32(3, result.length - 7, true);
  result[7] += 1;
  return result;
}

const TableName = 'Orders';
const Key = { id: { S: 'a' } };
const Item = {
  ...Key,
  n: { N: '-1.5' },
  b: { B: Uint8Array.of(0, 255) },
  l: { L: [{ BOOL: true }, { BOOL: false }, { NULL: true }, { M: { é: { S: '' } } }] },
  ss: { SS: ['x'] },
  ns: { NS: ['1'] },
  bs: { BS: [Uint8Array.of(1)] },
};
const Put = {
  TableName,
  Item: Key,
  ConditionExpression: 'attribute_not_exists(id)',
  ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
};
const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.ListTables' };

export const FRAMES_V1 = [
  {
    call: (connection) => connection.putItem({ TableName, Item }),
    result: {},
    request: base64(`
      AQdQdXRJdGVtCmkAAAACCVRhYmxlTmFtZQMGT3JkZXJzBEl0ZW0gTAAAAAcCaWQDAWEBbgQELTEuNQFiBQIA/wFsCQ8AAAAEAgEACgYAAAABAsOpAwAC
      c3MGAwAAAAEBeAJucwcDAAAAAQExAmJzCAMAAAABAQE=`),
    response: base64(`
      AQAKAQAAAAA=`),
  },
  {
    call: (connection) => connection.getItem({ TableName, Key, ConsistentRead: true }),
    result: { Item },
    request: base64(`
      AQdHZXRJdGVtCjMAAAADCVRhYmxlTmFtZQMGT3JkZXJzA0tleSAHAAAAAQJpZAMBYQ5Db25zaXN0ZW50UmVhZAI=`),
    response: base64(`
      AQAKVwAAAAEESXRlbSBMAAAABwJpZAMBYQFuBAQtMS41AWIFAgD/AWwJDwAAAAQCAQAKBgAAAAECw6kDAAJzcwYDAAAAAQF4Am5zBwMAAAABATECYnMI
      AwAAAAEBAQ==`),
  },
  {
    call: (connection) =>
      connection.query({
        TableName,
        KeyConditionExpression: 'id = :id',
        ExpressionAttributeValues: { ':id': Key.id },
        Limit: 2,
      }),
    result: { Items: [Item], Count: 1, ScannedCount: 1 },
    request: base64(`
      AQVRdWVyeQpkAAAABAlUYWJsZU5hbWUDBk9yZGVycxZLZXlDb25kaXRpb25FeHByZXNzaW9uAwhpZCA9IDppZBlFeHByZXNzaW9uQXR0cmlidXRlVmFs
      dWVzIAgAAAABAzppZAMBYQVMaW1pdAQBMg==`),
    response: base64(`
      AQAKdwAAAAMFSXRlbXMJUgAAAAEgTAAAAAcCaWQDAWEBbgQELTEuNQFiBQIA/wFsCQ8AAAAEAgEACgYAAAABAsOpAwACc3MGAwAAAAEBeAJucwcDAAAA
      AQExAmJzCAMAAAABAQEFQ291bnQEATEMU2Nhbm5lZENvdW50BAEx`),
  },
  {
    call: (connection) => connection.putItem(Put).catch(({ name, Item }) => ({ name, Item })),
    result: { name: 'ConditionalCheckFailedException', Item },
    request: base64(`
      AQdQdXRJdGVtCn8AAAAECVRhYmxlTmFtZQMGT3JkZXJzBEl0ZW0gBwAAAAECaWQDAWETQ29uZGl0aW9uRXhwcmVzc2lvbgMYYXR0cmlidXRlX25vdF9l
      eGlzdHMoaWQpI1JldHVyblZhbHVlc09uQ29uZGl0aW9uQ2hlY2tGYWlsdXJlAwdBTExfT0xE`),
    response: base64(`
      AQF7Im5hbWUiOiJDb25kaXRpb25hbENoZWNrRmFpbGVkRXhjZXB0aW9uIiwibWVzc2FnZSI6IlRoZSBjb25kaXRpb25hbCByZXF1ZXN0IGZhaWxlZCIs
      InN0YXR1cyI6NDAwLCJtZW1iZXJzIjp7Ikl0ZW0iOnsiaWQiOnsiUyI6ImEifSwibiI6eyJOIjoiLTEuNSJ9LCJiIjp7IkIiOiJBUDg9In0sImwiOnsi
      TCI6W3siQk9PTCI6dHJ1ZX0seyJCT09MIjpmYWxzZX0seyJOVUxMIjp0cnVlfSx7Ik0iOnsiw6kiOnsiUyI6IiJ9fX1dfSwic3MiOnsiU1MiOlsieCJd
      fSwibnMiOnsiTlMiOlsiMSJdfSwiYnMiOnsiQlMiOlsiQVE9PSJdfX19fQ==`),
  },
  {
    call: (connection) =>
      connection.transactWriteItems({ TransactItems: [{ Delete: { TableName, Key } }], ClientRequestToken: 'token' }),
    result: {},
    request: base64(`
      ARJUcmFuc2FjdFdyaXRlSXRlbXMKZAAAAAINVHJhbnNhY3RJdGVtcwk2AAAAAQowAAAAAQZEZWxldGUKIwAAAAIJVGFibGVOYW1lAwZPcmRlcnMDS2V5
      IAcAAAABAmlkAwFhEkNsaWVudFJlcXVlc3RUb2tlbgMFdG9rZW4=`),
    response: base64(`
      AQAKAQAAAAA=`),
  },
  {
    call: (connection) =>
      connection.fetch('http://database/', { method: 'POST', headers, body: '{}' }).then((response) => response.json()),
    result: { TableNames: [TableName] },
    request: base64(`
      AQAKgQAAAAQGbWV0aG9kAwRQT1NUBHBhdGgDAS8HaGVhZGVycwpVAAAAAgxjb250ZW50LXR5cGUDGmFwcGxpY2F0aW9uL3gtYW16LWpzb24tMS4wDHgt
      YW16LXRhcmdldAMcRHluYW1vREJfMjAxMjA4MTAuTGlzdFRhYmxlcwRib2R5BQJ7fQ==`),
    response: base64(`
      AQAKwwAAAAMGc3RhdHVzBAMyMDAHaGVhZGVycwqJAAAAAwxjb250ZW50LXR5cGUDGmFwcGxpY2F0aW9uL3gtYW16LWpzb24tMS4wEHgtYW16bi1yZXF1
      ZXN0aWQDNERFUVNFOE1PSzRWVDIyNEpBNzEzVkZKVjZENVYzNjU5TFJVVDhCUzJJSU80NzBMRDA2N0cLeC1hbXotY3JjMzIDCjE4NDg1Njg0MzEEYm9k
      eQUZeyJUYWJsZU5hbWVzIjpbIk9yZGVycyJdfQ==`),
  },
];
