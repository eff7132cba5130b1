// A CreateTable request as a form sees it. The request is what counts: fields read from it and write to it.
import type { Document } from '../backend/backend.js';
import type { IndexDescription, KeyElement, TableDescription } from './table.js';

export type KeyType = 'S' | 'N' | 'B';
export const KEY_TYPES: Readonly<Record<KeyType, string>> = { S: 'String', N: 'Number', B: 'Binary' };

export const CAPACITY_MODES = { PAY_PER_REQUEST: 'On-demand', PROVISIONED: 'Provisioned' } as const;

/** What the records of each stream view type contain. */
export const STREAM_VIEWS = {
  KEYS_ONLY: 'only the key attributes',
  NEW_IMAGE: 'the item after the change',
  OLD_IMAGE: 'the item before the change',
  NEW_AND_OLD_IMAGES: 'the item before and after the change',
} as const;

type Index = Pick<IndexDescription, 'IndexName' | 'KeySchema' | 'Projection' | 'ProvisionedThroughput'>;
type Definition = TableDescription['AttributeDefinitions'][number];

/** Whoever writes the request by hand may have left out anything. */
export interface TableRequest extends Document {
  readonly TableName?: string;
  readonly BillingMode?: string;
  readonly KeySchema?: readonly KeyElement[];
  readonly AttributeDefinitions?: readonly Definition[];
  readonly GlobalSecondaryIndexes?: readonly Index[];
  readonly LocalSecondaryIndexes?: readonly Index[];
}

/** An index as a form has it. */
export interface IndexDraft {
  readonly isLocal: boolean;
  readonly name: string;
  readonly partition: string;
  readonly sort: string;
  readonly copies: 'ALL' | 'KEYS_ONLY' | 'INCLUDE';
  /** The names of what is copied beside the keys, parted by commas. */
  readonly included: string;
  /** The index in the request, which may have more than the form shows. */
  readonly source?: Partial<Index>;
}

export const newRequest = (name: string): TableRequest => ({
  TableName: name,
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: schemaOf('id', ''),
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
});

function schemaOf(partition: string, sort: string): readonly KeyElement[] {
  const first: KeyElement = { AttributeName: partition, KeyType: 'HASH' };
  return sort === '' ? [first] : [first, { AttributeName: sort, KeyType: 'RANGE' }];
}

/** The name of the attribute with that part in a key; nothing if there is none. */
export function nameIn(schema: unknown, type: KeyElement['KeyType']): string {
  if (!Array.isArray(schema)) return '';
  return String((schema as Partial<KeyElement>[]).find((part) => part?.KeyType === type)?.AttributeName ?? '');
}

/** Undefined for an attribute that is in no key. */
export function typeIn(request: TableRequest, name: string): KeyType | undefined {
  return definitionsOf(request).find(({ AttributeName }) => AttributeName === name)?.AttributeType;
}

function definitionsOf({ AttributeDefinitions }: TableRequest): readonly Definition[] {
  return Array.isArray(AttributeDefinitions) ? AttributeDefinitions.filter(Boolean) : [];
}

/** The request with another table key. A new attribute is a string until `withType()`. */
export function withKey(request: TableRequest, partition: string, sort: string): TableRequest {
  const next = { ...request, KeySchema: schemaOf(partition, sort) };
  // Local indexes follow with their partition key.
  return withIndexes(next, indexDraftsOf(next));
}

export function withType(request: TableRequest, name: string, type: KeyType): TableRequest {
  return defined(request, [{ AttributeName: name, AttributeType: type }, ...definitionsOf(request)]);
}

/** The request with the attributes defined that are keys, and no others: AWS refuses one too many. */
function defined(request: TableRequest, known: readonly Definition[]): TableRequest {
  const indexes = [request.GlobalSecondaryIndexes, request.LocalSecondaryIndexes].flatMap((some) =>
    Array.isArray(some) ? some : [],
  );
  const schemas = [request.KeySchema, ...indexes.map((index: Partial<Index>) => index?.KeySchema)];
  const parts = schemas.flatMap((schema): Partial<KeyElement>[] => (Array.isArray(schema) ? schema : []));
  const names = parts.flatMap((part) => part?.AttributeName || []);
  const types = new Map(known.map(({ AttributeName, AttributeType }) => [AttributeName, AttributeType] as const).reverse());
  return {
    ...request,
    AttributeDefinitions: [...new Set(names)].map((name) => ({ AttributeName: name, AttributeType: types.get(name) ?? 'S' })),
  };
}

export function indexDraftsOf(request: TableRequest): readonly IndexDraft[] {
  const draftsOf = (indexes: readonly Index[] | undefined, isLocal: boolean) =>
    Array.isArray(indexes) ? (indexes as Partial<Index>[]).map((index) => draftOf(index ?? {}, isLocal)) : [];
  return [...draftsOf(request.GlobalSecondaryIndexes, false), ...draftsOf(request.LocalSecondaryIndexes, true)];
}

function draftOf(source: Partial<Index>, isLocal: boolean): IndexDraft {
  const { IndexName, KeySchema, Projection } = source;
  const { ProjectionType = 'ALL', NonKeyAttributes } = Projection ?? {};
  return {
    isLocal,
    source,
    name: IndexName ?? '',
    partition: nameIn(KeySchema, 'HASH'),
    sort: nameIn(KeySchema, 'RANGE'),
    copies: ProjectionType === 'KEYS_ONLY' || ProjectionType === 'INCLUDE' ? ProjectionType : 'ALL',
    included: Array.isArray(NonKeyAttributes) ? NonKeyAttributes.join(', ') : '',
  };
}

/** The names in a list with commas. */
export function namesIn(list: string): readonly string[] {
  return list.split(',').flatMap((name) => name.trim() || []);
}

/** An index as a request has it. What the form has not changed stays as it was written. */
export function indexOf({ isLocal, name, partition, sort, copies, included, source = {} }: IndexDraft): Index {
  const old = draftOf(source, isLocal);
  const hasOldKey = partition === old.partition && sort === old.sort;
  const hasOldProjection = copies === old.copies && included === old.included;
  return {
    ...source,
    IndexName: name,
    KeySchema: (hasOldKey && source.KeySchema) || schemaOf(partition, sort),
    Projection: (hasOldProjection && source.Projection) || {
      ProjectionType: copies,
      ...(copies === 'INCLUDE' && { NonKeyAttributes: namesIn(included) }),
    },
  };
}

/** `next`, in which each GSI has the table's capacity, unless it had another one than the table in `previous`. */
export function withIndexCapacity(next: TableRequest, previous: TableRequest): TableRequest {
  if (!Array.isArray(next.GlobalSecondaryIndexes)) return next;
  const units = next['ProvisionedThroughput'] as Index['ProvisionedThroughput'];
  const GlobalSecondaryIndexes = next.GlobalSecondaryIndexes.map((index: Index) => {
    const { ProvisionedThroughput: own, ...rest } = { ...index };
    const isOwn = own !== undefined && JSON.stringify(own) !== JSON.stringify(previous['ProvisionedThroughput']);
    return units === undefined ? rest : { ...rest, ProvisionedThroughput: isOwn ? own : units };
  });
  return { ...next, GlobalSecondaryIndexes };
}

export function withIndexes(request: TableRequest, drafts: readonly IndexDraft[]): TableRequest {
  const { GlobalSecondaryIndexes: _global, LocalSecondaryIndexes: _local, ...rest } = request;
  const partition = nameIn(request.KeySchema, 'HASH');
  const global = drafts.filter(({ isLocal }) => !isLocal).map(indexOf);
  // A local index has the table's own partition key.
  const local = drafts.filter(({ isLocal }) => isLocal).map((draft) => indexOf({ ...draft, partition }));
  return defined(
    {
      ...rest,
      ...(global.length > 0 && { GlobalSecondaryIndexes: global }),
      ...(local.length > 0 && { LocalSecondaryIndexes: local }),
    },
    definitionsOf(request),
  );
}
