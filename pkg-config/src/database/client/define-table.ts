// A short form of the usual CreateTable request.
import { expect, isRecord, rejectUnknown } from '../../base/checks.js';

type KeyNames = readonly [partitionKey: string] | readonly [partitionKey: string, sortKey: string];
type IndexKeys = Readonly<Record<string, KeyNames>>;
type KeyAttribute<Key extends KeyNames, Indexes extends IndexKeys> = Key[number] | Indexes[keyof Indexes][number];
type KeyTypes<Types, Attribute> = { [Name in keyof Types]: Name extends Attribute ? 'S' | 'N' | 'B' : never };
type Empty = Record<never, never>;

type KeySchema<Name> = { AttributeName: Name; KeyType: 'HASH' | 'RANGE' }[];
type Definition<Name, Types> = Name extends unknown
  ? { AttributeName: Name; AttributeType: Name extends keyof Types ? Types[Name] : 'S' }
  : never;
type IndexPart<Indexes extends IndexKeys> = [keyof Indexes] extends [never]
  ? unknown
  : {
      GlobalSecondaryIndexes: {
        IndexName: keyof Indexes & string;
        KeySchema: KeySchema<Indexes[keyof Indexes][number]>;
        Projection: { ProjectionType: 'ALL' };
      }[];
    };
/** The field is not optional, so that `updateTimeToLive()` accepts the table. */
type TtlPart<Ttl> = Ttl extends string ? { TimeToLiveSpecification: { AttributeName: string; Enabled: true } } : unknown;

/** `infer` keeps the compiler from inferring omitted options from the context of the call, such as `defineTemplate()`. */
type Merged<Parts> = Parts extends infer Whole ? { [Field in keyof Whole]: Whole[Field] } : never;
type TableRequest<Name, Key extends KeyNames, Indexes extends IndexKeys, Types, Ttl> = Merged<
  {
    TableName: Name;
    BillingMode: 'PAY_PER_REQUEST';
    KeySchema: KeySchema<Key[number]>;
    AttributeDefinitions: Definition<KeyAttribute<Key, Indexes>, Types>[];
  } & IndexPart<Indexes> &
    TtlPart<Ttl>
>;

const isName = (name: unknown): boolean => typeof name === 'string' && name !== '';

function keySchemaOf(option: string, key: KeyNames): KeySchema<string> {
  const isValid = Array.isArray(key) && [1, 2].includes(key.length) && [...key].every(isName) && key[0] !== key[1];
  expect(isValid, option, key, '[partitionKey] or [partitionKey, sortKey]');
  return key.map((AttributeName, at) => ({ AttributeName, KeyType: at === 0 ? 'HASH' : 'RANGE' }));
}

/**
 * Returns the CreateTable request of an on-demand table, for the option `template`, `TablesOf` or `createTable()`, also that of the
 * AWS SDK. To add other settings, spread the result: `{ ...defineTable('Notes', { key: ['id'] }), StreamSpecification }`.
 *
 * @throws TypeError if an option is unknown or malformed, or if `types` names an attribute that is not a key
 */
export function defineTable<
  const Name extends string,
  const Key extends KeyNames,
  const Indexes extends IndexKeys = Empty,
  const Types extends KeyTypes<Types, KeyAttribute<Key, Indexes>> = Empty,
  Ttl extends string | undefined = undefined,
>(
  name: Name,
  options: {
    /** The attribute names of the primary key: `[partitionKey]` or `[partitionKey, sortKey]`. */
    key: Key;
    /** The key of each global secondary index, such as `{ ByLevel: ['level', 'at'] }`. The indexes project all attributes. */
    indexes?: Indexes | undefined;
    /** The key attributes that are numbers (`'N'`) or binary (`'B'`), such as `{ at: 'N' }`. The others are strings. */
    types?: Types | undefined;
    /**
     * The attribute that holds an item's expiry, in epoch seconds. A template enables TTL. `createTable()` does not, so also pass the
     * result to `updateTimeToLive()`.
     */
    ttl?: Ttl;
  },
): TableRequest<Name, Key, Indexes, Types, Ttl>;
export function defineTable(
  name: string,
  options: { key: KeyNames; indexes?: IndexKeys; types?: Record<string, string>; ttl?: string },
): object {
  expect(isName(name), 'name', name, 'a table name');
  expect(isRecord(options), 'options', options, 'an object');
  rejectUnknown('option', options, ['key', 'indexes', 'types', 'ttl']);
  const { key, indexes = {}, types = {}, ttl } = options;
  expect(isRecord(indexes), 'indexes', indexes, 'an object');
  expect(isRecord(types), 'types', types, 'an object');
  expect(ttl === undefined || isName(ttl), 'ttl', ttl, 'an attribute name');

  const KeySchema = keySchemaOf('key', key);
  const GlobalSecondaryIndexes = Object.entries(indexes).map(([IndexName, indexKey]) => ({
    IndexName,
    KeySchema: keySchemaOf(`indexes.${IndexName}`, indexKey),
    Projection: { ProjectionType: 'ALL' },
  }));
  const definitions = new Map([key, ...Object.values(indexes)].flat().map((attribute) => [attribute, 'S']));
  rejectUnknown('key attribute', types, [...definitions.keys()]);
  for (const [attribute, type] of Object.entries(types)) {
    expect(['S', 'N', 'B'].includes(type), `types.${attribute}`, type, "'S', 'N' or 'B'");
    definitions.set(attribute, type);
  }
  return {
    TableName: name,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema,
    AttributeDefinitions: [...definitions].map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType })),
    ...(GlobalSecondaryIndexes.length > 0 && { GlobalSecondaryIndexes }),
    ...(ttl !== undefined && { TimeToLiveSpecification: { AttributeName: ttl, Enabled: true } }),
  };
}
