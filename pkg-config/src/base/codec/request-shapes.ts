// Where the attribute values are in each operation's request. Written by scripts/shapes.mjs from AWS's service models; not edited by hand.
import { each, plainShape, type Shape, shape } from './shapes.js';

const BatchStatementRequest = shape({ Parameters: 'values' });
const BatchExecuteStatementInput = shape({ Statements: each(BatchStatementRequest) });
const KeysAndAttributes = shape({ Keys: each('attributes') });
const BatchGetItemInput = shape({ RequestItems: each(KeysAndAttributes) });
const PutRequest = shape({ Item: 'attributes' });
const DeleteRequest = shape({ Key: 'attributes' });
const WriteRequest = shape({ PutRequest, DeleteRequest });
const BatchWriteItemInput = shape({ RequestItems: each(each(WriteRequest)) });
const ExpectedAttributeValue = shape({ Value: 'value', AttributeValueList: 'values' });
const DeleteItemInput = shape({
  Key: 'attributes',
  Expected: each(ExpectedAttributeValue),
  ExpressionAttributeValues: 'attributes',
});
const ExecuteStatementInput = shape({ Parameters: 'values' });
const ParameterizedStatement = shape({ Parameters: 'values' });
const ExecuteTransactionInput = shape({ TransactStatements: each(ParameterizedStatement) });
const FilterSpecification = shape({ ExpressionAttributeValues: 'attributes' });
const ExportTableToPointInTimeInput = shape({ FilterSpecification });
const GetItemInput = shape({ Key: 'attributes' });
const PutItemInput = shape({
  Item: 'attributes',
  Expected: each(ExpectedAttributeValue),
  ExpressionAttributeValues: 'attributes',
});
const Condition = shape({ AttributeValueList: 'values' });
const QueryInput = shape({
  KeyConditions: each(Condition),
  QueryFilter: each(Condition),
  ExclusiveStartKey: 'attributes',
  ExpressionAttributeValues: 'attributes',
});
const ScanInput = shape({
  ScanFilter: each(Condition),
  ExclusiveStartKey: 'attributes',
  ExpressionAttributeValues: 'attributes',
});
const SearchVectorsInput = shape({ ExpressionAttributeValues: 'attributes', SearchVector: 'values' });
const Get = shape({ Key: 'attributes' });
const TransactGetItem = shape({ Get });
const TransactGetItemsInput = shape({ TransactItems: each(TransactGetItem) });
const ConditionCheck = shape({ Key: 'attributes', ExpressionAttributeValues: 'attributes' });
const Put = shape({ Item: 'attributes', ExpressionAttributeValues: 'attributes' });
const Delete = shape({ Key: 'attributes', ExpressionAttributeValues: 'attributes' });
const Update = shape({ Key: 'attributes', ExpressionAttributeValues: 'attributes' });
const TransactWriteItem = shape({ ConditionCheck, Put, Delete, Update });
const TransactWriteItemsInput = shape({ TransactItems: each(TransactWriteItem) });
const AttributeValueUpdate = shape({ Value: 'value' });
const UpdateItemInput = shape({
  Key: 'attributes',
  AttributeUpdates: each(AttributeValueUpdate),
  Expected: each(ExpectedAttributeValue),
  ExpressionAttributeValues: 'attributes',
});

const shapes: Record<string, Shape> = {
  BatchExecuteStatement: BatchExecuteStatementInput,
  BatchGetItem: BatchGetItemInput,
  BatchWriteItem: BatchWriteItemInput,
  DeleteItem: DeleteItemInput,
  ExecuteStatement: ExecuteStatementInput,
  ExecuteTransaction: ExecuteTransactionInput,
  ExportTableToPointInTime: ExportTableToPointInTimeInput,
  GetItem: GetItemInput,
  PutItem: PutItemInput,
  Query: QueryInput,
  Scan: ScanInput,
  SearchVectors: SearchVectorsInput,
  TransactGetItems: TransactGetItemsInput,
  TransactWriteItems: TransactWriteItemsInput,
  UpdateItem: UpdateItemInput,
};

/** Where the attribute values are in a request of `operation`. */
export function requestShape(operation: string): Shape {
  return shapes[operation] ?? plainShape;
}
