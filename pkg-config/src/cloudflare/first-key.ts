// Finds the shard that leads a request: the owner of its first key. It reads the encoded request, so no application code runs. It
// validates nothing: a wrong result costs a hop, because shards forward what is not theirs.
import { isRecord } from '../base/checks.js';
import { Decoder } from '../codec/decoder.js';
import { responseWindow } from '../codec/host-buffers.js';
import { partitionHash } from './partition-hash.js';
import { FIRST_HASH, type ShardMap, type Target } from './shard-map.js';

type Fields = Record<string, unknown>;
/** Returns undefined if any shard will do. */
type Locator = (request: Fields, map: ShardMap) => string | undefined;

/** A larger request is not decoded, which bounds the memory that a stranger's JSON can take in the Worker. */
const DECODED_BYTES_MAX = 2 ** 20;
/** Scan segments divide the hashes by their first twelve bits. */
const SEGMENT_STEPS = 4096;

const fields = (value: unknown): Fields => (isRecord(value) ? value : {});
const first = (list: unknown): unknown => (Array.isArray(list) ? list[0] : undefined);
/** The member of a union, such as the `Put` of a transaction's action. */
const member = (union: unknown): Fields => fields(Object.values(fields(union)).find(isRecord));

/** The attributes of the partition key of the table or index that a request names. */
function keyNames({ TableName, IndexName }: Fields, map: ShardMap): readonly string[] | undefined {
  if (typeof TableName !== 'string') return undefined;
  // An ARN ends in `table/NAME`, and names have no slashes.
  return map.partitionKey(TableName.slice(TableName.indexOf('/') + 1), typeof IndexName === 'string' ? IndexName : undefined);
}

function hashOf(request: Fields, map: ShardMap, valueFor: (name: string) => unknown): string | undefined {
  const names = keyNames(request, map);
  // A vector index without a partition key is searched from its first entry.
  if (names?.length === 0) return FIRST_HASH;
  return names && partitionHash(names.map(valueFor));
}

const item: Locator = ({ TableName, Key, Item }, map) => hashOf({ TableName }, map, (name) => fields(Key ?? Item)[name]);

/** The values that an expression compares with `=`, by attribute. */
function equalities(expression: unknown, request: Fields): Map<unknown, unknown> {
  const [names, values] = [fields(request['ExpressionAttributeNames']), fields(request['ExpressionAttributeValues'])];
  const tokens: readonly string[] = (typeof expression === 'string' && expression.match(/[#:]?\w+|[^\s()]/g)) || [];
  const found = new Map<unknown, unknown>();
  for (let at = tokens.indexOf('=', 1); at !== -1; at = tokens.indexOf('=', at + 1)) {
    const [left, right = ''] = [tokens[at - 1]!, tokens[at + 1]];
    const [name, value] = left[0] === ':' ? [right, left] : [left, right];
    found.set(name[0] === '#' ? names[name] : name, values[value]);
  }
  return found;
}

function byExpression(expression: unknown, request: Fields, map: ShardMap): string | undefined {
  const values = equalities(expression, request);
  return hashOf(request, map, (name) => values.get(name));
}

const query: Locator = (request, map) => {
  const { KeyConditions, KeyConditionExpression } = request;
  if (!isRecord(KeyConditions)) return byExpression(KeyConditionExpression, request, map);
  return hashOf(request, map, (name) => first(fields(KeyConditions[name])['AttributeValueList']));
};

const scan: Locator = (request, map) => {
  const { ExclusiveStartKey, Segment, TotalSegments } = request;
  if (isRecord(ExclusiveStartKey)) return hashOf(request, map, (name) => ExclusiveStartKey[name]);
  const step = Math.ceil((Number(Segment) * SEGMENT_STEPS) / Number(TotalSegments));
  return step > 0 && step < SEGMENT_STEPS ? step.toString(16).padStart(3, '0').padEnd(16, '0') : FIRST_HASH;
};

const batch =
  (firstEntry: (block: unknown) => Fields): Locator =>
  (request, map) => {
    const [TableName, block] = Object.entries(fields(request['RequestItems']))[0] ?? [];
    return item({ ...firstEntry(block), TableName }, map);
  };

const transaction: Locator = (request, map) => item(member(first(request['TransactItems'])), map);

/** All other operations go to the root. */
const LOCATORS = new Map<string, Locator | 'any'>([
  ['GetItem', item],
  ['PutItem', item],
  ['UpdateItem', item],
  ['DeleteItem', item],
  ['Query', query],
  ['Scan', scan],
  ['SearchVectors', (request, map) => byExpression(request['SearchConditionExpression'], request, map)],
  ['BatchGetItem', batch((block) => ({ Key: first(fields(block)['Keys']) }))],
  ['BatchWriteItem', batch((block) => member(first(block)))],
  ['TransactGetItems', transaction],
  ['TransactWriteItems', transaction],
  ['ExecuteStatement', 'any'],
  ['BatchExecuteStatement', 'any'],
  ['ExecuteTransaction', 'any'],
]);

let decoder: Decoder | undefined;

function decode(tree: Uint8Array): Fields {
  const window = responseWindow(tree);
  decoder ??= new Decoder(window, 'json');
  return decoder.decode(0, {}, window);
}

function locate(map: ShardMap, operation: string, request: () => Fields): Target {
  const locator = LOCATORS.get(operation);
  if (locator === undefined) return map.root;
  const hash = locator === 'any' ? undefined : locator(request(), map);
  return hash === undefined ? map.anyShard() : map.owner(hash);
}

/** @param operation empty for an HTTP exchange */
export function targetOf(map: ShardMap, operation: string, tree: Uint8Array): Target {
  if (tree.length > DECODED_BYTES_MAX) return map.anyShard();
  try {
    if (operation !== '') return locate(map, operation, () => decode(tree));
    const { headers, body } = decode(tree);
    const name = String(fields(headers)['x-amz-target']).split('.')[1] ?? '';
    return locate(map, name, () => fields(JSON.parse(new TextDecoder().decode(body as Uint8Array))));
  } catch {
    // The shard reports what is wrong with it.
    return map.anyShard();
  }
}
