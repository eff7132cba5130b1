// The items that a request names by key. The engine has not validated it yet, so any part may be malformed.
import { toBase64 } from '../../../base/codec/base64-json.js';
import type { ActionKind, WireItem } from '../protocol.js';

type Input = Readonly<Record<string, unknown>>;

export interface ItemUse {
  readonly kind: ActionKind | 'Get';
  readonly table: string;
  /** It has at least the key attributes. */
  readonly key: WireItem;
  readonly input: Input;
}

export const KEYED = /^((Get|Put|Update|Delete)Item|Batch(Get|Write)Item|Transact(Get|Write)Items)$/;
const KINDS = ['Get', 'Put', 'Update', 'Delete', 'ConditionCheck'] as const;

const listOf = (value: unknown): Input[] => (Array.isArray(value) ? value.map(Object) : []);

function useOf(kind: ItemUse['kind'], input: Input): ItemUse {
  // A table may be named by its ARN.
  const table = String(input.TableName).split('/').pop()!;
  return { kind, table, key: Object(kind === 'Put' ? input.Item : input.Key), input };
}

/** The values stay as the request has them: binary ones may be bytes. */
export function usesOf(operation: string | undefined, request: unknown): ItemUse[] {
  const input: Input = Object(request);
  if (operation === undefined) return usesOfExchange(input);
  if (!KEYED.test(operation)) return [];
  if (operation.startsWith('Transact'))
    return listOf(input.TransactItems).flatMap((item) =>
      KINDS.flatMap((kind) => (item[kind] ? useOf(kind, Object(item[kind])) : [])),
    );
  if (!operation.startsWith('Batch')) return [useOf(operation.slice(0, -'Item'.length) as ItemUse['kind'], input)];
  return Object.entries(Object(input.RequestItems)).flatMap(([TableName, requests]) => [
    ...listOf(Object(requests).Keys).map((Key) => useOf('Get', { TableName, Key })),
    ...listOf(requests).map(({ PutRequest, DeleteRequest }) =>
      useOf(PutRequest ? 'Put' : 'Delete', { TableName, ...Object(PutRequest ?? DeleteRequest) }),
    ),
  ]);
}

function usesOfExchange({ headers, body, check }: Input): ItemUse[] {
  const operation = String(Object(headers)['x-amz-target']).split('.').pop()!;
  if (check || !KEYED.test(operation)) return [];
  try {
    return usesOf(operation, JSON.parse(new TextDecoder().decode(body as Uint8Array)));
  } catch {
    return [];
  }
}

/** With binary values in base64. */
export const asWire = <Value>(value: Value): Value => JSON.parse(JSON.stringify(value, toBase64));
