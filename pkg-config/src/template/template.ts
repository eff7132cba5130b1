// Creates tables from CloudFormation, SAM and CDK templates, Terraform plans and states, and saved requests and responses. This module is
// loaded on the first call of `createFrom`.
import { isTemplate, type Stack, stackTables } from './cloudformation.js';
import { createTable, type Target, type TemplateTable } from './create.js';
import type { TableDefinition } from './definition.js';
import { OpenNames, type Parameters } from './open-names.js';
import { savedTables } from './saved.js';
import { stacksOf } from './source.js';
import { isTerraform, terraformTables } from './terraform.js';

export { definitionAt } from './create.js';
export { lintTemplate } from './lint.js';
export { upgradeTable } from './upgrade.js';
export { createTable };

/** The region and account in which a template is deployed. */
export interface Environment {
  readonly region: string;
  readonly account: string;
}

/** Creates the template's missing tables. @throws Error that lists the unresolved parameters */
export async function createFrom(
  target: Target,
  environment: Environment,
  source: unknown,
  parameters: Parameters,
): Promise<TemplateTable[]> {
  const tables: TemplateTable[] = [];
  for (const definition of await readDefinitions(environment, source, parameters))
    tables.push(await createTable(target, definition));
  return tables;
}

/** @throws Error if the template is invalid, or has unresolved parameters */
export async function readDefinitions(
  environment: Environment,
  source: unknown,
  parameters: Parameters,
): Promise<TableDefinition[]> {
  const open = new OpenNames(parameters);
  const definitions: TableDefinition[] = [];
  const stacks: Stack[] = [];
  for (const stack of await stacksOf(source)) {
    const { template } = stack;
    if (isTemplate(template)) stacks.push(stack);
    else if (isTerraform(template)) definitions.push(...terraformTables(template, open));
    else definitions.push(...(savedTables(template) ?? rejectUnknownFormat(template)));
  }
  definitions.push(...(await stackTables(stacks, { ...environment, open })));
  open.check();
  if (definitions.length === 0) throw new Error('The template contains no DynamoDB tables');
  return definitions;
}

function rejectUnknownFormat(template: object): never {
  const fields = Object.keys(template).slice(0, 5).join(', ');
  throw new Error(
    `A template must have Resources (CloudFormation), planned_values or values (terraform show -json), or a KeySchema; this has ${fields}`,
  );
}
