// Converts parsed templates into table definitions. It imports no parser and reads no file, so templates that are plain objects need neither.
import { isTemplate, type Stack, stackTables } from './cloudformation.js';
import type { TableDefinition } from './definition.js';
import { Budget, checkStructure } from './limits.js';
import { warnOf } from './lint.js';
import type { OpenNames } from './open-names.js';
import { savedTables } from './saved.js';
import { isTerraform, terraformTables } from './terraform.js';
import { isWorkbenchModel, workbenchTables } from './workbench.js';

/** The region and account in which a template is deployed. */
export interface Environment {
  readonly region: string;
  readonly account: string;
}

/** @throws Error if a template is invalid, or has unresolved parameters */
export async function definitionsOf(
  environment: Environment,
  sources: readonly Stack[],
  open: OpenNames,
  budget = new Budget(),
): Promise<TableDefinition[]> {
  const stacks: Stack[] = [];
  const others = sources.flatMap((stack) => {
    const { template } = stack;
    checkStructure(template, budget.subject);
    if (isTemplate(template)) {
      stacks.push(stack);
      return [];
    }
    if (isTerraform(template)) return terraformTables(template, open);
    if (isWorkbenchModel(template)) return workbenchTables(template, open);
    return savedTables(template) ?? rejectUnknownFormat(template);
  });
  const definitions = [...others, ...(await stackTables(stacks, { ...environment, open, budget }))];
  open.check();
  if (definitions.length === 0) throw new Error(`The template contains no DynamoDB tables${open.notes}`);
  warnOfSharedNames(definitions, sources);
  return definitions;
}

/** Tables of different stacks or regions can share a name, and so can unnamed ones with one logical ID. */
function warnOfSharedNames(definitions: readonly TableDefinition[], sources: readonly Stack[]): void {
  // `lintTemplate` reports those of plain definitions.
  if (sources.every(({ template }) => savedTables(template) !== undefined)) return;
  const names = new Set<unknown>();
  for (const { create } of definitions) {
    if (names.has(create.TableName)) warnOf([`${create.TableName} is defined twice`]);
    names.add(create.TableName);
  }
}

function rejectUnknownFormat(template: object): never {
  const fields = Object.keys(template).slice(0, 5).join(', ');
  throw new Error(
    `A template must have Resources (CloudFormation), service (serverless.yml), DataModel (NoSQL Workbench), planned_values or values (terraform show -json), or a KeySchema; this has ${fields}`,
  );
}
