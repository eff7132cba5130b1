// Reads untrusted messages. A defect in a write's actions rejects that write, and any other defect fails the request.
import { bodyBytesMax, decodeBase64, joined } from '../../../base/bytes.js';
import { isRecord } from '../../../base/checks.js';
import {
  type Action,
  byteLength,
  MESSAGE_BYTES_MAX,
  type Push,
  RECEIPTS_MAX,
  type ReceiptRequest,
  SUBSCRIPTIONS_MAX,
  type SyncError,
  WRITE_ACTIONS_MAX,
  WRITER_WRITES_MAX,
} from '../protocol.js';
import { ACCESS_DENIED, invalid, malformed, overLimit } from './errors.js';
import { distinct, type ItemKey, isScalar, type Partition, type Tables } from './tables.js';

export interface Write {
  readonly seq: number;
  readonly version: number;
  readonly actions: readonly Action[];
  /** The key of each action. With an `error`, only the valid ones. */
  readonly used: readonly ItemKey[];
  readonly written: readonly ItemKey[];
  readonly error: SyncError | undefined;
}

export interface Subscription {
  /** Undefined if it does not match the template. */
  readonly partition: Partition | undefined;
  readonly cursor: unknown;
  readonly isPaused: boolean;
  readonly limit: number | undefined;
  readonly isDescending: boolean;
}

export type Comparison = Readonly<Record<'loads' | 'behind', readonly Subscription[]>>;

/** DynamoDB's limit for an operand. */
const VALUE_LEVELS_MAX = 33;
/** The objects and arrays of a 4 MB write, in which a value takes at least two bytes. */
const CONTAINERS_MAX = 2 ** 21;
/** Those outside of its actions, with room for fields of later releases. */
const ENVELOPE_CONTAINERS_MAX = 16;

export const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
export const isId = (value: unknown): value is string => typeof value === 'string' && value.length <= 64;
const tooLarge = () => overLimit('A message can have at most 1 MiB, or 16 MiB with a single write');
const tooManyPartitions = () => overLimit(`A message can have at most ${SUBSCRIPTIONS_MAX} partitions`);

export async function readBody({ method, headers, body }: Request, bytesMax: number): Promise<string> {
  if (method !== 'POST') throw malformed('The method must be POST', 405);
  // Other sites cannot send this type with the user's cookies, unless CORS allows it.
  if (!/^application\/json\s*(?:;|$)/i.test(headers.get('content-type') ?? ''))
    throw malformed('The content type must be application/json', 415);
  if (Number(headers.get('content-length')) > bytesMax) throw tooLarge();
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  const reader = body?.getReader();
  try {
    for (let chunk = await reader?.read(); chunk?.value; chunk = await reader?.read()) {
      bytes += chunk.value.length;
      if (bytes > bytesMax) throw tooLarge();
      chunks.push(chunk.value);
    }
    return new TextDecoder('utf-8', { fatal: true }).decode(joined(chunks));
  } catch {
    // Not awaited: for a cloned request, it waits for the other copy.
    reader?.cancel().catch(() => {});
    throw bytes > bytesMax ? tooLarge() : malformed('The body is incomplete, or not UTF-8');
  }
}

/** Allocates nothing. Parsing megabytes of brackets would take seconds, and more memory than a Worker has. */
function resemblesSingleWrite(text: string): boolean {
  let [depth, containers, outer] = [0, 0, 0];
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === '"') {
      while (++at < text.length && text[at] !== '"') if (text[at] === '\\') at++;
    } else if (character === '{' || character === '[') {
      if (++depth <= 4) outer++;
      if (depth > 3 * VALUE_LEVELS_MAX || ++containers > CONTAINERS_MAX || outer > ENVELOPE_CONTAINERS_MAX) return false;
    } else if (character === '}' || character === ']') depth--;
  }
  return outer >= 4;
}

export function parseJson(text: unknown): unknown {
  try {
    return typeof text === 'string' ? JSON.parse(text) : undefined;
  } catch {
    return undefined;
  }
}

export function readMessage(text: unknown, bytesMax = bodyBytesMax): Record<string, unknown> {
  if (typeof text !== 'string') throw malformed('A message must be a string');
  const bytes = text.length > bytesMax ? text.length : byteLength(text);
  if (bytes > bytesMax || (bytes > MESSAGE_BYTES_MAX && !resemblesSingleWrite(text))) throw tooLarge();
  const message = parseJson(text);
  if (!isRecord(message)) throw malformed('A message must be a JSON object');
  if (bytes > MESSAGE_BYTES_MAX && Object(message.push).writes?.length !== 1) throw tooLarge();
  return message;
}

export function readSubscriptions(list: unknown, tables: Tables): Subscription[] {
  if (!Array.isArray(list)) throw malformed('The partitions must be an array');
  if (list.length > SUBSCRIPTIONS_MAX) throw tooManyPartitions();
  const subscriptions = list.map((element) => {
    const { TableName, Key, cursor, isPaused, limit, isDescending } = Object(element);
    if (typeof TableName !== 'string' || !isRecord(Key)) throw malformed('A partition must have a TableName and a Key');
    return {
      partition: Object.keys(Key).length === 1 ? tables.get(TableName)?.partitionOf(Key) : undefined,
      cursor,
      isPaused: isPaused === true,
      limit: isCount(limit) ? limit : undefined,
      isDescending: isDescending === true,
    };
  });
  const partitions = subscriptions.flatMap(({ partition }) => partition ?? []);
  if (distinct(partitions).length < partitions.length) throw malformed('The partitions must be distinct');
  return subscriptions;
}

/** The partitions that a pull only names. */
export function readOthers(list: unknown, pulled: number, tables: Tables): Subscription[] | undefined {
  if (list === undefined) return undefined;
  if (!Array.isArray(list)) throw malformed('The other partitions must be an array');
  if (pulled + list.length > SUBSCRIPTIONS_MAX) throw tooManyPartitions();
  const decode = (text: unknown) => isScalar('B', text) && parseJson(new TextDecoder().decode(decodeBase64(text)));
  return readSubscriptions(list.map(decode), tables);
}

export function readComparison(comparison: unknown, tables: Tables): Comparison | undefined {
  if (comparison === undefined) return undefined;
  const { loads = null, behind = null } = Object(comparison);
  return { loads: readOthers(loads, 0, tables)!, behind: readOthers(behind, 0, tables)! };
}

export function readWriters(list: unknown): ReceiptRequest[] {
  if (!Array.isArray(list) || !list.every((one) => isId(one?.writer) && isCount(one.from)))
    throw malformed('The writers must be an array, each with a writer and a sequence number');
  if (list.length > RECEIPTS_MAX) throw overLimit(`A message can have at most ${RECEIPTS_MAX} writers`);
  if (new Set(list.map(({ writer }) => writer)).size < list.length) throw malformed('The writers must be distinct');
  return list;
}

const isString = (value: unknown) => isScalar('S', value);
const isMapOf = (map: unknown, isValid: (value: unknown) => boolean) =>
  isRecord(map) && Object.keys(map).every((name) => isString(name) && isValid(map[name]));
const isItem = (item: unknown, level = 1): boolean => isMapOf(item, (value) => isValue(value, level));

function onlyField(value: unknown): [string, unknown] {
  const fields = isRecord(value) ? Object.entries(value) : [];
  return fields.length === 1 ? fields[0]! : ['', undefined];
}

function isValue(value: unknown, level: number): boolean {
  const [type, content] = onlyField(value);
  if (level > VALUE_LEVELS_MAX) return false;
  if (type === 'M') return isItem(content, level + 1);
  if (typeof content === 'boolean') return type === 'BOOL' || (type === 'NULL' && content);
  if (!Array.isArray(content)) return isScalar(type, content);
  if (type === 'L') return content.every((element) => isValue(element, level + 1));
  return /^[SNB]S$/.test(type) && content.every((member) => isScalar(type[0]!, member));
}

const REQUIRED_FIELDS = new Map([
  ['Put', ['TableName', 'Item']],
  ['Update', ['TableName', 'Key', 'UpdateExpression']],
  ['Delete', ['TableName', 'Key']],
  ['ConditionCheck', ['TableName', 'Key', 'ConditionExpression']],
]);

function hasValidFields(input: object, required: readonly string[]): boolean {
  const isValid = ([name, value]: [string, unknown]) => {
    if (name === 'ExpressionAttributeNames') return isMapOf(value, isString);
    if (name === 'ExpressionAttributeValues') return isItem(value);
    if (name !== 'ConditionExpression' && !required.includes(name)) return false;
    return name === 'Item' || name === 'Key' ? isItem(value) : isString(value);
  };
  return required.every((name) => name in input) && Object.entries(input).every(isValid);
}

export function isAction(action: unknown): action is Action {
  const [kind, input] = onlyField(action);
  const required = REQUIRED_FIELDS.get(kind);
  return required !== undefined && isRecord(input) && hasValidFields(input, required);
}

export const INVALID_ACTION = invalid('An action has a missing, unknown or invalid field');

export function sizeError(actions: number, written: readonly ItemKey[]): SyncError | undefined {
  if (actions > 0 && actions + 2 * new Set(written.map((key) => key.partition.id)).size <= WRITE_ACTIONS_MAX) return undefined;
  return invalid(`A write's actions plus twice its written partitions must be from 1 to ${WRITE_ACTIONS_MAX}`);
}

function readActions(actions: readonly unknown[], tables: Tables): Pick<Write, 'used' | 'written' | 'error'> {
  const used: ItemKey[] = [];
  const written: ItemKey[] = [];
  let error: SyncError | undefined;
  for (const action of actions.slice(0, WRITE_ACTIONS_MAX + 1)) {
    const [kind, content] = onlyField(action);
    const input = isRecord(content) ? content : {};
    const table = tables.get(input.TableName);
    const key = table?.keyOf(kind === 'Put' ? input.Item : input.Key);
    if (!isAction(action)) error ??= INVALID_ACTION;
    else if (!table) error ??= ACCESS_DENIED;
    else if (!key || (input.Key && Object.keys(input.Key).length > table.keyNames.length))
      error ??= invalid("A key does not match the server's schema");
    if (key) used.push(key);
    if (key && kind !== 'ConditionCheck') written.push(key);
  }
  if (used.length > 1 && distinct(used).length < used.length) error ??= invalid('A write has several actions on one item');
  return { used, written, error: error ?? sizeError(actions.length, written) };
}

export function readPush(push: unknown, tables: Tables): Pick<Push, 'writer' | 'after'> & { writes: Write[] } {
  const { writer, writes, after } = Object(push);
  if (after !== undefined && !(isId(after?.writer) && isCount(after.seq)))
    throw malformed('after must have a writer and a sequence number');
  if (!isId(writer) || !Array.isArray(writes) || writes.length === 0) throw malformed('A push must have a writer and writes');
  const readWrite = (write: unknown, index: number): Write => {
    const { seq, version, actions } = Object(write);
    if (!isCount(seq) || seq <= (writes[index - 1]?.seq ?? 0) || seq > WRITER_WRITES_MAX)
      throw malformed(`Sequence numbers must ascend from 1 to at most ${WRITER_WRITES_MAX}`);
    if (!isCount(version) || !Array.isArray(actions)) throw malformed('A write must have a version and actions');
    return { seq, version, actions, ...readActions(actions, tables) };
  };
  return { writer, after, writes: writes.map(readWrite) };
}
