// Converts a write to the arguments of `transform`, and the rule's result to the write that is committed.
import { expect, isRecord, rejectUnknown } from '../../../base/checks.js';
import { actionParts } from '../keys.js';
import type { Action, ActionInput, SyncError } from '../protocol.js';
import { exactItem, mapAction, toWire } from '../values.js';
import { withCondition, withUsedPlaceholders } from './conditions.js';
import { INVALID_ACTION, isAction, sizeError, type Write } from './reader.js';
import { type ItemKey, type Tables, tableName } from './tables.js';
import type { SyncAction, SyncCondition } from './types.js';

/** Its `actions` start with those of `used`, and continue with those on tables outside the template. */
export interface Transformed extends Write {
  /** The ids of the items outside the template, where they are known, and the names of their tables. */
  readonly foreign?: { readonly items: readonly string[]; readonly tables: readonly string[] };
  /** The client's own actions, by error name. An error without an entry is always the client's. */
  readonly probes?: Readonly<Record<string, readonly Action[]>>;
}

/** With a `probe`, the error may be the rule's. It is a verdict only if those actions fail in the same way. */
export type Failure = SyncError & { readonly probe?: readonly Action[] | undefined };

export const failureOf = ({ probes }: Transformed, error: SyncError): Failure => ({ ...error, probe: probes?.[error.name] });

const checksOf = ({ actions, used }: Write): Action[] =>
  actions.flatMap((action, index) => {
    const { Item, UpdateExpression, ...input } = actionParts(action)[1];
    return 'ConditionExpression' in input ? { ConditionCheck: withUsedPlaceholders({ ...input, Key: used[index]!.Key }) } : [];
  });

export function plainWrite(write: Write): { actions: SyncAction[]; conditions: SyncCondition[] } {
  const actions = write.actions.map(actionParts).flatMap(([kind, { ConditionExpression, ...input }]) => {
    return kind === 'ConditionCheck' ? [] : mapAction({ [kind]: withUsedPlaceholders(input) }, exactItem);
  });
  return { actions, conditions: checksOf(write).map((check) => mapAction(check, exactItem).ConditionCheck as SyncCondition) };
}

function wireAction(action: unknown): Action {
  const fields = Object.entries(isRecord(action) ? action : {}).filter(([, value]) => value !== undefined);
  const [kind, input] = fields.length === 1 ? fields[0]! : [''];
  const defined = Object.fromEntries(Object.entries(input ?? {}).filter(([, value]) => value !== undefined));
  const converted = mapAction({ [kind]: defined }, toWire);
  if (!isAction(converted)) throw new TypeError(INVALID_ACTION.message);
  return converted;
}

/** @throws Error if the result is invalid */
export function transformed(write: Write, result: unknown, tables: Tables): Transformed {
  const parts = Array.isArray(result) ? { actions: result } : result;
  const { actions, conditions } = Object(parts);
  expect(Array.isArray(actions), 'The type of the actions', typeof actions, 'an array');
  rejectUnknown('field', parts as object, ['actions', 'conditions']);
  const checks: Action[] = conditions?.map((ConditionCheck: unknown) => wireAction({ ConditionCheck })) ?? checksOf(write);

  const targetOf = (action: Action) => {
    const [kind, input] = actionParts(action);
    const name = tableName(input.TableName);
    const key = tables.get(name)?.keyOf(input.Item ?? input.Key);
    if (!key && tables.has(name)) throw new TypeError(`A key does not match the template of ${name}`);
    const id = key?.id ?? (input.Key && JSON.stringify([name, Object.entries(input.Key).sort()]));
    return { kind, name, key, id, input: withUsedPlaceholders(key ? { ...input, TableName: name } : input) };
  };
  const targets = (actions as unknown[]).map(wireAction).map(targetOf);
  const hasOwnCondition = targets.some(({ input }) => 'ConditionExpression' in input);
  for (const check of checks.map(targetOf)) {
    const target = targets.find(({ id }) => id === check.id);
    if (target) target.input = withCondition(target.input, check.input);
    else targets.push(check);
  }

  const [known, foreign] = [targets.filter(({ key }) => key), targets.filter(({ key }) => !key)];
  const written = known.flatMap(({ kind, key }): ItemKey[] => (kind === 'ConditionCheck' ? [] : [key!]));
  const error = targets.length > 0 && sizeError(targets.length, written);
  if (error) throw new RangeError(error.message);
  return {
    ...write,
    actions: [...known, ...foreign].map(({ kind, input }): Record<string, ActionInput> => ({ [kind]: input })),
    used: known.map(({ key }) => key!),
    written,
    foreign: { items: foreign.flatMap(({ id }) => id ?? []), tables: foreign.map(({ name }) => name) },
    probes: { ValidationException: write.actions, ...(hasOwnCondition && { ConditionalCheckFailedException: checks }) },
  };
}
