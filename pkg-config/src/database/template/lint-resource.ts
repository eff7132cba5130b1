// Finds the properties of a CloudFormation table that are neither applied nor documented as ignored.
import { type Document, type Shape, tableShape } from './definition.js';
import { ANY, anyOf, documentedAsIgnored, ignoredFields, REQUEST } from './lint.js';

const capacity = anyOf(
  'ReadOnDemandThroughputSettings ReadProvisionedThroughputSettings WriteOnDemandThroughputSettings WriteProvisionedThroughputSettings',
);
const TABLE = {
  ...REQUEST,
  GlobalSecondaryIndexes: [{ ...tableShape.GlobalSecondaryIndexes[0], ...capacity, ContributorInsightsSpecification: ANY }],
  StreamSpecification: anyOf('StreamEnabled StreamViewType ResourcePolicy Tags'),
} as const;
const REPLICA = {
  ...capacity,
  ...documentedAsIgnored,
  ...anyOf('Region Tags TableClass DeletionProtectionEnabled GlobalSecondaryIndexes ReplicaStreamSpecification'),
  ...anyOf('DisassociationProtectionEnabled GlobalTableSettingsReplicationMode'),
  PointInTimeRecoverySpecification: REQUEST.PointInTimeRecoverySpecification,
};
const PROPERTIES: Readonly<Record<string, Shape>> = {
  'AWS::DynamoDB::Table': TABLE,
  'AWS::Serverless::SimpleTable': { ...TABLE, PrimaryKey: anyOf('Name Type') },
  'AWS::DynamoDB::GlobalTable': {
    ...TABLE,
    ...capacity,
    ...anyOf('GlobalTableWitnesses MultiRegionConsistency TableType'),
    Replicas: [REPLICA],
  },
};
const RESOURCE = anyOf(
  'Type Condition DependsOn Metadata Description Version CreationPolicy DeletionPolicy UpdatePolicy UpdateReplacePolicy Connectors IgnoreGlobals',
);

/** Returns a message for each mistake in a table of a CloudFormation template, whose functions are resolved. */
export function lintResource(id: string, resource: Document): string[] {
  return ignoredFields(id, resource, { ...RESOURCE, Properties: PROPERTIES[String(resource['Type'])] ?? ANY });
}
