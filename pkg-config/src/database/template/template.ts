// Creates tables from templates in any supported format, given as objects, strings or files. This module is loaded on the first call of
// `createFrom`.
import { isCore } from '../../base/edition.js';
import { absolutePath } from '../../base/paths.js';
import type { Stack } from './cloudformation.js';
import { rejectMissingFeatures } from './core-support.js';
import { createTable, type Target, type TemplateTable } from './create.js';
import type { TableDefinition } from './definition.js';
import { definitionsOf, type Environment } from './definitions.js';
import { Budget } from './limits.js';
import { lintTemplate, warnOf } from './lint.js';
import { OpenNames, type Parameters } from './open-names.js';
import { isServerless, serverlessStack } from './serverless.js';
import { isPath, stacksOf } from './source.js';

export { definitionAt, recoveryAt } from './create.js';
export { upgradeTables } from './upgrade.js';
export { createTable, lintTemplate };

/** Creates the template's missing tables. @throws Error that lists the unresolved parameters */
export async function createFrom(
  target: Target,
  environment: Environment,
  source: unknown,
  parameters: Parameters,
): Promise<TemplateTable[]> {
  const tables: TemplateTable[] = [];
  const definitions = await checkedDefinitions(environment, source, parameters);
  for (const definition of definitions) tables.push(await createTable(target, definition));
  return tables;
}

/** Reads a template's tables, and warns of its mistakes. */
export async function checkedDefinitions(
  environment: Environment,
  source: unknown,
  parameters: Parameters,
): Promise<TableDefinition[]> {
  const definitions = await readDefinitions(environment, source, parameters);
  if (isCore) rejectMissingFeatures(definitions);
  warnOf(lintTemplate(source));
  return definitions;
}

/** @throws Error if the template is invalid, or has unresolved parameters */
export async function readDefinitions(
  environment: Environment,
  source: unknown,
  parameters: Parameters,
): Promise<TableDefinition[]> {
  const open = new OpenNames(parameters);
  const budget = new Budget(isPath(source) ? String(source) : undefined);
  const stacks = (await stacksOf(source, budget)).map(
    (stack): Stack => (isServerless(stack.template) ? serverlessStack(stack, environment.account, open, budget) : stack),
  );
  // Callers check a template that is an object themselves.
  if (typeof source === 'string' || source instanceof URL) warnOf(lintTemplate(stacks.map(({ template }) => template)));
  return definitionsOf(environment, stacks, open, budget);
}

export const resolvedTemplate = (source: unknown, cwd: string): unknown =>
  typeof source === 'string' && isPath(source) ? absolutePath(source, cwd) : source;
