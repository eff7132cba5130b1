// Separates an action from its condition, and adds conditions to actions.
import type { ActionInput } from '../protocol.js';

const PLACEHOLDER = /[#:]\w+/g;

const placeholdersOf = ({ UpdateExpression = '', ConditionExpression = '' }: ActionInput): string[] =>
  `${UpdateExpression} ${ConditionExpression}`.match(PLACEHOLDER) ?? [];

const definitionsOf = (input: ActionInput): Record<string, unknown> => ({
  ...input.ExpressionAttributeNames,
  ...input.ExpressionAttributeValues,
});

/** DynamoDB rejects unused placeholders, and empty maps of them. */
export function withUsedPlaceholders(input: ActionInput, definitions = definitionsOf(input)): ActionInput {
  const { ExpressionAttributeNames, ExpressionAttributeValues, ...rest } = input;
  const used = placeholdersOf(input);
  const field = (name: string, sign: string) => {
    const entries = used.filter((one) => one[0] === sign && one in definitions).map((one) => [one, definitions[one]]);
    return entries.length > 0 && { [name]: Object.fromEntries(entries) };
  };
  return { ...rest, ...field('ExpressionAttributeNames', '#'), ...field('ExpressionAttributeValues', ':') };
}

/** The nesting level after each character. */
function levelsOf(expression: string): number[] {
  let level = 0;
  return Array.from(expression, (character) => (level += Number(character === '(') - Number(character === ')')));
}

/** Otherwise an expression could use the placeholders of a rule, or bypass its condition, as `a) OR (b` would. */
export function isSelfContained(input: ActionInput): boolean {
  const [definitions, levels] = [definitionsOf(input), levelsOf(input.ConditionExpression ?? '')];
  return placeholdersOf(input).every((one) => one in definitions) && !levels.at(-1) && levels.every((level) => level >= 0);
}

/** DynamoDB rejects redundant parentheses. */
function parenthesized(expression: string): string {
  const levels = levelsOf(expression.trim());
  return levels.indexOf(0) === levels.length - 1 ? expression : `(${expression})`;
}

/** Both conditions must hold. The placeholders of `check` are renamed where they collide. */
export function withCondition(input: ActionInput, check: ActionInput): ActionInput {
  const [definitions, added] = [definitionsOf(input), definitionsOf(check)];
  const taken = new Set([...placeholdersOf(input), ...placeholdersOf(check)]);
  const renamed = new Map<string, string>();
  for (const old of new Set(placeholdersOf(check))) {
    let name = old;
    if (old in definitions) for (let count = 0; taken.has(name); count++) name = `${old[0]}c${count}`;
    taken.add(name);
    renamed.set(old, name);
    if (old in added) definitions[name] = added[old];
  }
  const condition = check.ConditionExpression!.replace(PLACEHOLDER, (old) => renamed.get(old)!);
  const own = input.ConditionExpression;
  const ConditionExpression = own === undefined ? condition : [condition, own].map(parenthesized).join(' AND ');
  return withUsedPlaceholders({ ...input, ConditionExpression }, definitions);
}
