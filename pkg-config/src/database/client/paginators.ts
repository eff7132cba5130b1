// Paginators with the AWS SDK's shape: `for await (const page of paginateQuery({ client: doc }, input))`.
import type * as api from '../../base/types/api.js';
import type {
  Attributes,
  BatchGetInput,
  BatchGetOutput,
  QueryInput,
  QueryOutput,
  ScanInput,
  ScanOutput,
  WithMetadata,
} from '../../base/types/document.js';
import type {
  Checks,
  IndexOf,
  ItemOf,
  ItemPage,
  Named,
  SelectingItems,
  TypedBatchGetInput,
  TypedBatchGetOutput,
} from './typed-client.js';

/** The settings of a paginator. */
// biome-ignore lint/suspicious/noExplicitAny: a configuration that is written apart from its call fits all of them.
export interface PaginationConfiguration<Client, Input = any> {
  /** The document client, or the database for `paginateListTables`. */
  client: Client;
  /** The `Limit` for inputs that have none. */
  pageSize?: number;
  /** Where to start: the `LastEvaluatedKey` of an earlier page. */
  startingToken?: unknown;
  /** Stops if two consecutive pages end at the same key, instead of looping forever. */
  stopOnSameToken?: boolean;
  /** Called with each page's command, which it may modify or replace. The command has only an `input`. */
  withCommand?: (command: PageCommand<Input>) => PageCommand<Input> | undefined;
}

/** The command for one page. */
export interface PageCommand<Input> {
  /** The request for this page. */
  input: Input;
}

function checkClient(config: { client: unknown }): void {
  if (!config?.client) throw new TypeError('A paginator expects { client } as its first argument');
}

async function* paginate<Input extends object, Output>(
  ask: (input: Input) => PromiseLike<Output>,
  config: PaginationConfiguration<unknown, Input>,
  input: Input,
  tokens: { input: keyof Input; output: keyof Output },
): AsyncGenerator<Output, undefined> {
  checkClient(config);
  const limited: Input = config.pageSize === undefined ? input : { Limit: config.pageSize, ...input };
  let token: unknown = config.startingToken ?? input[tokens.input];
  for (;;) {
    const command: PageCommand<Input> = { input: { ...limited, [tokens.input]: token } };
    const page = await ask((config.withCommand?.(command) ?? command).input);
    yield page;
    const next: unknown = page[tokens.output];
    if (!next || (config.stopOnSameToken === true && next === token)) return undefined;
    token = next;
  }
}

/** `Tables` is inferred from a typed client, and stays unknown for any other. */
type IfTyped<Tables, Checked, Unchecked> = unknown extends Tables ? Unchecked : Checked;
type Typed<Tables> = { readonly '~tables': Tables };
type PageInput<Input, Tables, Name extends keyof Tables> = IfTyped<
  Tables,
  Named<Input, Name, IndexOf<Tables, Name>> & Checks<Tables, Name>['attributes'],
  Input
>;

interface Queries {
  query<Item>(input: QueryInput): PromiseLike<QueryOutput<Item>>;
}
interface Scans {
  scan<Item>(input: ScanInput): PromiseLike<ScanOutput<Item>>;
}
interface ListsTables {
  listTables(input: api.ListTablesInput): PromiseLike<api.ListTablesOutput & WithMetadata>;
}

/** Returns the pages of a query. With a typed client, each one has `Items`. */
export function paginateQuery<Item = Attributes, Tables = unknown, Name extends keyof Tables = keyof Tables>(
  config: PaginationConfiguration<Queries | Typed<Tables>, QueryInput>,
  input: PageInput<SelectingItems<QueryInput>, Tables, Name>,
): AsyncGenerator<IfTyped<Tables, ItemPage<ItemOf<Tables, Name>>, QueryOutput<Item>>, undefined>;
/** Returns the pages of a query. */
export function paginateQuery<Item = Attributes, Tables = unknown, Name extends keyof Tables = keyof Tables>(
  config: PaginationConfiguration<Queries | Typed<Tables>, QueryInput>,
  input: PageInput<QueryInput, Tables, Name>,
): AsyncGenerator<QueryOutput<IfTyped<Tables, ItemOf<Tables, Name>, Item>>, undefined>;
export function paginateQuery<Item>(
  config: PaginationConfiguration<unknown, QueryInput>,
  input: QueryInput,
): AsyncGenerator<QueryOutput<Item>, undefined> {
  const ask = (page: QueryInput): PromiseLike<QueryOutput<Item>> => (config.client as Queries).query<Item>(page);
  return paginate(ask, config, input, { input: 'ExclusiveStartKey', output: 'LastEvaluatedKey' });
}

/** Returns the pages of a scan. With a typed client, each one has `Items`. */
export function paginateScan<Item = Attributes, Tables = unknown, Name extends keyof Tables = keyof Tables>(
  config: PaginationConfiguration<Scans | Typed<Tables>, ScanInput>,
  input: PageInput<SelectingItems<ScanInput>, Tables, Name>,
): AsyncGenerator<IfTyped<Tables, ItemPage<ItemOf<Tables, Name>>, ScanOutput<Item>>, undefined>;
/** Returns the pages of a scan. */
export function paginateScan<Item = Attributes, Tables = unknown, Name extends keyof Tables = keyof Tables>(
  config: PaginationConfiguration<Scans | Typed<Tables>, ScanInput>,
  input: PageInput<ScanInput, Tables, Name>,
): AsyncGenerator<ScanOutput<IfTyped<Tables, ItemOf<Tables, Name>, Item>>, undefined>;
export function paginateScan<Item>(
  config: PaginationConfiguration<unknown, ScanInput>,
  input: ScanInput,
): AsyncGenerator<ScanOutput<Item>, undefined> {
  const ask = (page: ScanInput): PromiseLike<ScanOutput<Item>> => (config.client as Scans).scan<Item>(page);
  return paginate(ask, config, input, { input: 'ExclusiveStartKey', output: 'LastEvaluatedKey' });
}

interface BatchGets {
  batchGet<Item>(input: BatchGetInput): PromiseLike<BatchGetOutput<Item>>;
}

/** Yields the response to a BatchGetItem, then the responses to retries of its unprocessed keys. */
export function paginatedBatchGet<Item = Attributes, Tables = unknown>(
  config: { client: BatchGets | Typed<Tables> },
  input: IfTyped<Tables, TypedBatchGetInput<NoInfer<Tables>>, BatchGetInput>,
): AsyncGenerator<IfTyped<Tables, TypedBatchGetOutput<NoInfer<Tables>>, BatchGetOutput<Item>>, undefined>;
export async function* paginatedBatchGet<Item>(
  config: { client: unknown },
  input: BatchGetInput,
): AsyncGenerator<BatchGetOutput<Item>, undefined> {
  checkClient(config);
  let left: BatchGetInput['RequestItems'] = input.RequestItems;
  while (left !== undefined && Object.keys(left).length > 0) {
    const answer: BatchGetOutput<Item> = await (config.client as BatchGets).batchGet<Item>({ ...input, RequestItems: left });
    left = answer.UnprocessedKeys;
    yield answer;
  }
  return undefined;
}

/** Returns the pages of the list of tables. `client` is the database. */
export function paginateListTables(
  config: PaginationConfiguration<ListsTables, api.ListTablesInput>,
  input: api.ListTablesInput = {},
): AsyncGenerator<api.ListTablesOutput & WithMetadata, undefined> {
  const ask = (page: api.ListTablesInput): PromiseLike<api.ListTablesOutput & WithMetadata> => config.client.listTables(page);
  return paginate(ask, config, input, { input: 'ExclusiveStartTableName', output: 'LastEvaluatedTableName' });
}
