import type { AttributeValue, Item } from '../backend/backend.js';

/** The part of a table's description that the page shows. */
export interface TableDescription {
  readonly TableName: string;
  readonly TableStatus: string;
  readonly TableArn: string;
  readonly TableId?: string;
  readonly ItemCount: number;
  readonly TableSizeBytes: number;
  readonly CreationDateTime: number;
  readonly KeySchema: readonly KeyElement[];
  readonly AttributeDefinitions: readonly { readonly AttributeName: string; readonly AttributeType: 'S' | 'N' | 'B' }[];
  readonly BillingModeSummary?: { readonly BillingMode: string };
  readonly ProvisionedThroughput?: { readonly ReadCapacityUnits: number; readonly WriteCapacityUnits: number };
  readonly GlobalSecondaryIndexes?: readonly IndexDescription[];
  readonly LocalSecondaryIndexes?: readonly IndexDescription[];
  readonly VectorIndexes?: readonly VectorIndexDescription[];
  readonly DeletionProtectionEnabled?: boolean;
  readonly TableClassSummary?: { readonly TableClass: string };
  readonly StreamSpecification?: { readonly StreamEnabled: boolean; readonly StreamViewType?: string };
  readonly LatestStreamArn?: string;
  readonly Replicas?: readonly object[];
}

export interface KeyElement {
  readonly AttributeName: string;
  readonly KeyType: 'HASH' | 'RANGE';
}

export interface IndexDescription {
  readonly IndexName: string;
  readonly IndexStatus?: string;
  readonly ItemCount?: number;
  readonly IndexSizeBytes?: number;
  readonly KeySchema: readonly KeyElement[];
  readonly Projection: { readonly ProjectionType: string; readonly NonKeyAttributes?: readonly string[] };
  readonly ProvisionedThroughput?: { readonly ReadCapacityUnits: number; readonly WriteCapacityUnits: number };
  readonly OnDemandThroughput?: object;
  readonly WarmThroughput?: { readonly ReadUnitsPerSecond: number; readonly WriteUnitsPerSecond: number };
}

export interface VectorIndexDescription extends Omit<IndexDescription, 'KeySchema' | 'ProvisionedThroughput'> {
  readonly VectorAttribute: { readonly AttributeName: string };
  readonly Dimensions: number;
  readonly DistanceFunction: string;
  readonly SearchSchema?: readonly {
    readonly AttributeName: string;
    readonly SearchSchemaElementType: 'HASH' | 'INLINE_FILTER';
  }[];
}

/** The indexes of a table that Query and Scan can read. */
export function indexesOf(table: TableDescription): readonly IndexDescription[] {
  return [...(table.GlobalSecondaryIndexes ?? []), ...(table.LocalSecondaryIndexes ?? [])];
}

/** The names of a table's own key attributes. */
export function keyNamesOf(table: TableDescription): readonly string[] {
  return table.KeySchema.map(({ AttributeName }) => AttributeName);
}

/** An attribute of an item, which may be called `constructor` as every object's own is. */
export function valueIn(item: Item, name: string): AttributeValue | undefined {
  return Object.hasOwn(item, name) ? item[name] : undefined;
}

/** The key of an item, in the order of the table's schema. */
export function keyOf(table: TableDescription, item: Item): Item {
  const parts = keyNamesOf(table).map((name) => [name, valueIn(item, name)] as const);
  return Object.fromEntries(parts.filter((part): part is [string, AttributeValue] => part[1] !== undefined));
}

/** The same item with its key in front. */
export function keyFirst(table: TableDescription, item: Item): Item {
  return { ...keyOf(table, item), ...item };
}

/** The types that a table defines attributes with. */
export function definedTypes({ AttributeDefinitions }: TableDescription): ReadonlyMap<string, 'S' | 'N' | 'B'> {
  return new Map(AttributeDefinitions.map(({ AttributeName, AttributeType }) => [AttributeName, AttributeType]));
}

/** The type that a table defines an attribute with. Only keys are defined, and the attributes that vectors are searched by. */
export function definedType(table: TableDescription, name: string): 'S' | 'N' | 'B' | undefined {
  return table.AttributeDefinitions.find(({ AttributeName }) => AttributeName === name)?.AttributeType;
}

/** The type of a key attribute. */
export function typeOf(table: TableDescription, name: string): 'S' | 'N' | 'B' {
  return definedType(table, name) ?? 'S';
}
