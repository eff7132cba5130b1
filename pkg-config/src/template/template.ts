// Tables from what describes them: templates of CloudFormation, SAM and the CDK, plans and states of Terraform, saved requests and answers.
// It is a file of its own, which is loaded when `createFrom` is called for the first time.
import { isTemplate, type Stack, stackTables } from './cloudformation.js';
import { createTable, type Target, type TemplateTable } from './create.js';
import type { TableDefinition } from './definition.js';
import { OpenNames, type Parameters } from './open-names.js';
import { savedTables } from './saved.js';
import { stacksOf } from './source.js';
import { isTerraform, terraformTables } from './terraform.js';

export { definitionAt } from './create.js';
export { createTable };

/** The region for which a template is read. */
export interface Place {
  readonly region: string;
  readonly account: string;
}

/** Creates the tables of a template that are not there. @throws Error that lists what the template leaves open */
export async function createFrom(
  target: Target,
  place: Place,
  source: unknown,
  parameters: Parameters,
): Promise<TemplateTable[]> {
  const tables: TemplateTable[] = [];
  for (const definition of await definitionsOf(place, source, parameters)) tables.push(await createTable(target, definition));
  return tables;
}

async function definitionsOf(place: Place, source: unknown, parameters: Parameters): Promise<TableDefinition[]> {
  const open = new OpenNames(parameters);
  const definitions: TableDefinition[] = [];
  const stacks: Stack[] = [];
  for (const stack of await stacksOf(source)) {
    const { template } = stack;
    if (isTemplate(template)) stacks.push(stack);
    else if (isTerraform(template)) definitions.push(...terraformTables(template, open));
    else definitions.push(...(savedTables(template) ?? refuse(template)));
  }
  definitions.push(...(await stackTables(stacks, { ...place, open })));
  open.check();
  if (definitions.length === 0) throw new Error('The template contains no DynamoDB tables');
  return definitions;
}

function refuse(template: object): never {
  const members = Object.keys(template).slice(0, 5).join(', ');
  throw new Error(
    `A template must have Resources (CloudFormation), planned_values or values (terraform show -json), or a KeySchema; this has ${members}`,
  );
}
