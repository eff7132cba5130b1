// Finds the shard that leads a request: the owner of its first key. It reads the encoded request, so no application code runs. It
// validates nothing: a wrong result costs a hop, because shards forward what is not theirs.
import { partitionHash } from '../partition-hash.js';
import { type FlatView, inputOf, operationOf, type RequestView, tableNameOf } from '../request-view.js';
import { FIRST_HASH, type ShardMap, type Target } from '../shard-map.js';
import { StatementView } from '../statement-view.js';

type Part = RequestView | undefined;
/** Returns undefined if any shard will do. */
type Locator = (request: RequestView, map: ShardMap) => string | undefined;

/** That of DynamoDB, which rejects a longer expression. */
const EXPRESSION_LENGTH_MAX = 4096;
/** Scan segments divide the hashes by their first twelve bits. */
const SEGMENT_STEPS = 4096;

const textOf = (part: Part, member: string): string | undefined => part?.member(member)?.text();

/** The member of a union, such as the `Put` of a transaction's action. JSON may have `null` for the others. */
const chosen = (union: Part, names: readonly string[]): Part =>
  names.map((name) => union?.member(name)).find((member) => member?.firstName() !== undefined);

/** The item or the key of a single-item request or action. */
const attributesOf = (action: Part): Part => action?.member('Key') ?? action?.member('Item');

function hashOf(
  map: ShardMap,
  table: string | undefined,
  index: string | undefined,
  valueFor: (name: string) => Part,
): string | undefined {
  const names = table === undefined ? undefined : map.partitionKey(tableNameOf(table), index);
  // A vector index without a partition key is searched from its first entry.
  if (names?.length === 0) return FIRST_HASH;
  return names && partitionHash(names.map(valueFor));
}

const itemHash = (map: ShardMap, table: string | undefined, attributes: Part): string | undefined =>
  hashOf(map, table, undefined, (name) => attributes?.member(name));

/** For a request that may name an index. */
const rangeHash = (map: ShardMap, request: RequestView, valueFor: (name: string) => Part): string | undefined =>
  hashOf(map, textOf(request, 'TableName'), textOf(request, 'IndexName'), valueFor);

const item = (action: Part, map: ShardMap): string | undefined =>
  itemHash(map, textOf(action, 'TableName'), attributesOf(action));

/** The value that an expression compares with an attribute by `=`. */
function equalTo(attribute: string, tokens: readonly string[], request: RequestView): Part {
  for (let at = tokens.indexOf('=', 1); at !== -1; at = tokens.indexOf('=', at + 1)) {
    const [left, right = ''] = [tokens[at - 1]!, tokens[at + 1]];
    const [name, value] = left[0] === ':' ? [right, left] : [left, right];
    const resolved = name[0] === '#' ? textOf(request.member('ExpressionAttributeNames'), name) : name;
    if (resolved === attribute) return request.member('ExpressionAttributeValues')?.member(value);
  }
  return undefined;
}

const byExpression =
  (member: string): Locator =>
  (request, map) => {
    const expression = textOf(request, member)?.slice(0, EXPRESSION_LENGTH_MAX);
    const tokens = expression?.match(/[#:]?\w+|[^\s()]/g) ?? [];
    return rangeHash(map, request, (name) => equalTo(name, tokens, request));
  };

const byKeyCondition = byExpression('KeyConditionExpression');

const query: Locator = (request, map) => {
  const conditions = chosen(request, ['KeyConditions']);
  if (conditions === undefined) return byKeyCondition(request, map);
  return rangeHash(map, request, (name) => conditions.member(name)?.member('AttributeValueList')?.element(0));
};

const scan: Locator = (request, map) => {
  const start = chosen(request, ['ExclusiveStartKey']);
  if (start !== undefined) return rangeHash(map, request, (name) => start.member(name));
  const step = Math.ceil((Number(textOf(request, 'Segment')) * SEGMENT_STEPS) / Number(textOf(request, 'TotalSegments')));
  return step > 0 && step < SEGMENT_STEPS ? step.toString(16).padStart(3, '0').padEnd(16, '0') : FIRST_HASH;
};

const batch =
  (firstAttributes: (block: Part) => Part): Locator =>
  (request, map) => {
    const blocks = request.member('RequestItems');
    const table = blocks?.firstName();
    return table === undefined ? undefined : itemHash(map, table, firstAttributes(blocks?.member(table)));
  };

const transaction: Locator = (request, map) =>
  item(chosen(request.member('TransactItems')?.element(0), ['Get', 'Put', 'Update', 'Delete', 'ConditionCheck']), map);

function statement(request: Part, map: ShardMap): string | undefined {
  const view = new StatementView(request);
  return hashOf(map, view.table, view.index, (name) => view.valueFor(name));
}

/** All other operations go to the root. */
const LOCATORS = new Map<string, Locator>([
  ['GetItem', item],
  ['PutItem', item],
  ['UpdateItem', item],
  ['DeleteItem', item],
  ['Query', query],
  ['Scan', scan],
  ['SearchVectors', byExpression('SearchConditionExpression')],
  ['BatchGetItem', batch((block) => block?.member('Keys')?.element(0))],
  ['BatchWriteItem', batch((block) => attributesOf(chosen(block?.element(0), ['PutRequest', 'DeleteRequest'])))],
  ['TransactGetItems', transaction],
  ['TransactWriteItems', transaction],
  ['ExecuteStatement', statement],
  ['BatchExecuteStatement', (request, map) => statement(request.member('Statements')?.element(0), map)],
  ['ExecuteTransaction', (request, map) => statement(request.member('TransactStatements')?.element(0), map)],
]);

/** The operations that can succeed without their usual shard: batches, guesses at a statement's key, and reads of a stream. */
const DIVERTIBLE = /^(?:Batch|Execute|GetShardIterator|GetRecords)/;

function usualTarget(map: ShardMap, locator: Locator | undefined, input: () => RequestView): Target {
  if (locator === undefined) return map.root;
  try {
    const hash = locator(input(), map);
    return hash === undefined ? map.anyShard() : map.owner(hash);
  } catch {
    // The shard reports what is wrong with it.
    return map.anyShard();
  }
}

/** @param operation empty for an HTTP exchange */
export function targetOf(map: ShardMap, operation: string, request: FlatView): Target {
  const name = operationOf(operation, request);
  const usual = usualTarget(map, LOCATORS.get(name), () => inputOf(operation, request));
  return map.isSuspect(usual.shard) && DIVERTIBLE.test(name) ? map.anyShard() : usual;
}
