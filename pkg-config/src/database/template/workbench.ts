// The tables of a NoSQL Workbench data model.
import { type Document, documents, section, type TableDefinition, tableDefinition } from './definition.js';
import { definitionsIn, warnOfOtherIndexes } from './hidden-tables.js';
import type { OpenNames } from './open-names.js';

export function isWorkbenchModel(document: Document): boolean {
  return Array.isArray(document['DataModel']);
}

export function workbenchTables(model: Document, open: OpenNames): TableDefinition[] {
  return definitionsIn(model['DataModel'], 'DataModel').map((table) => definition(table, open));
}

/** The key attributes of a table or index, with their types. A GSI can have several per key. */
function keysOf(owner: Document): Document[] {
  const { PartitionKey, SortKey } = section(owner, 'KeyAttributes');
  const keys = (attributes: unknown, KeyType: string): Document[] =>
    documents([attributes].flat())
      .filter(({ AttributeName }) => AttributeName)
      .map((attribute) => ({ ...attribute, KeyType }));
  return [...keys(PartitionKey, 'HASH'), ...keys(SortKey, 'RANGE')];
}

/** Workbench keeps the list of attributes after the projection type has changed, and allows an empty one. */
function projectionOf(index: Document): Document {
  const { ProjectionType = 'ALL', NonKeyAttributes } = section(index, 'Projection');
  if (ProjectionType !== 'INCLUDE') return { ProjectionType };
  const hasAttributes = Array.isArray(NonKeyAttributes) && NonKeyAttributes.length > 0;
  return hasAttributes ? { ProjectionType, NonKeyAttributes } : { ProjectionType: 'KEYS_ONLY' };
}

function definition(table: Document, open: OpenNames): TableDefinition {
  const name = String(table['TableName'] ?? '');
  const globals = definitionsIn(table['GlobalSecondaryIndexes'], name);
  const locals = definitionsIn(table['LocalSecondaryIndexes'], name);
  warnOfOtherIndexes(name, table, ['GlobalSecondaryIndexes', 'LocalSecondaryIndexes']);
  // Models of version 1.0 have no capacity settings. Indexes share those of their table.
  const throughputOf = (owner: Document): unknown => section(owner, 'ProvisionedCapacitySettings')['ProvisionedThroughput'];
  const isOnDemand = table['BillingMode'] === 'PAY_PER_REQUEST' || throughputOf(table) === undefined;
  const capacity = (owner: Document): Document =>
    isOnDemand ? {} : { ProvisionedThroughput: throughputOf(owner) ?? throughputOf(table) };
  const index = (owner: Document): Document => ({
    IndexName: owner['IndexName'],
    KeySchema: keysOf(owner),
    Projection: projectionOf(owner),
  });
  // An attribute with two types stays in the list twice, and CreateTable rejects it.
  const attributes = [table, ...globals, ...locals].flatMap(keysOf);
  const distinct = new Map(attributes.map((key) => [`${key['AttributeType']} ${key['AttributeName']}`, key]));
  return tableDefinition({
    TableName: open.get(name) ?? name,
    AttributeDefinitions: [...distinct.values()],
    KeySchema: keysOf(table),
    LocalSecondaryIndexes: locals.map(index),
    GlobalSecondaryIndexes: globals.map((owner) => ({ ...index(owner), ...capacity(owner) })),
    BillingMode: isOnDemand ? 'PAY_PER_REQUEST' : 'PROVISIONED',
    ...capacity(table),
  });
}
