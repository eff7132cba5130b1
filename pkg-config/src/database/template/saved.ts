// The tables of saved requests for CreateTable, and of saved answers to DescribeTable: one, or a list of them.
import { isRecord } from '../../base/checks.js';
import { type Document, documents, isTrue, recoveryOf, section, type TableDefinition, tableDefinition } from './definition.js';

/** The members under which answers and configurations have tables. */
const AROUND = ['Table', 'TableDescription', 'Tables', 'tables', 'CreateTable'];

/** The tables of a document; undefined if it is neither a request nor an answer. */
export function savedTables(document: Document): TableDefinition[] | undefined {
  if (Array.isArray(document['KeySchema'])) return [describedTable(document)];
  const found = AROUND.flatMap((name) => {
    const tables = documents([document[name]].flat());
    return tables.some((table) => Array.isArray(table['KeySchema'])) ? tables : [];
  });
  return found.length > 0 && found.every((table) => Array.isArray(table['KeySchema'])) ? found.map(describedTable) : undefined;
}

/** The tables of a template that needs none of the other formats' readers; undefined for any other. */
export function plainTables(template: unknown): TableDefinition[] | undefined {
  const plain = [template].flat().map((part) => (isRecord(part) ? savedTables(part) : undefined));
  return plain.length > 0 && plain.every((tables) => tables !== undefined) ? plain.flat() : undefined;
}

/** The definition by which a table is made that DescribeTable describes so; a request for CreateTable is a description, too. */
export function describedTable(table: Document): TableDefinition {
  const isDescription = 'TableStatus' in table || 'TableArn' in table;
  // A table on AWS has room for far more requests than it was made with, which here would be partitions.
  const warm = isDescription ? { WarmThroughput: undefined, GlobalSecondaryIndexes: withoutWarmth(table) } : {};
  const fields = {
    ...table,
    BillingMode: table['BillingMode'] ?? section(table, 'BillingModeSummary')['BillingMode'],
    TableClass: table['TableClass'] ?? section(table, 'TableClassSummary')['TableClass'],
    ...warm,
  };
  // CreateTable has no such fields. They have the names that CloudFormation and the API's update operations give them.
  const { Enabled = true, AttributeName } = section(table, 'TimeToLiveSpecification');
  const { PointInTimeRecoveryEnabled, RecoveryPeriodInDays } = section(table, 'PointInTimeRecoverySpecification');
  const expiry = isTrue(Enabled) && AttributeName !== undefined ? String(AttributeName) : undefined;
  const definition = tableDefinition(fields, expiry, recoveryOf(PointInTimeRecoveryEnabled, RecoveryPeriodInDays));
  const region = String(table['TableArn']).split(':')[3] ?? 'primary';
  const others = documents(table['Replicas']).filter(({ RegionName = region }) => RegionName !== region);
  const replicas = others.map((replica) => ({
    region: String(replica['RegionName']),
    tableClass: section(replica, 'ReplicaTableClassSummary')['TableClass'],
    reads: section(replica, 'ProvisionedThroughputOverride')['ReadCapacityUnits'],
  }));
  return others.length === 0 ? definition : { ...definition, replicas: [{ region }, ...replicas] };
}

function withoutWarmth(table: Document): Document[] {
  return documents([table['GlobalSecondaryIndexes']].flat()).map(({ WarmThroughput: _, ...index }) => index);
}
