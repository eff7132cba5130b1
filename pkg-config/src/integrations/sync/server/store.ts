// The DynamoDB operations that the server uses. Binary values are bytes in the API, and base64 everywhere else.
import { base64, decodeBase64 } from '../../../base/bytes.js';
import type { DescribeTableOutput, GetItemInput, QueryInput, QueryOutput, UpdateTableInput } from '../../../base/types/api.js';
import type { ListStreamsOutput } from '../../../base/types/streams.js';
import { actionParts } from '../keys.js';
import type { Action, WireItem, WireValue } from '../protocol.js';
import { mapAction, mapValues } from '../values.js';
import { isConflict, isThrottling, RequestError, retryConflicts, retryThrottled, verdictOf } from './errors.js';
import type { SyncServerOptions } from './types.js';

export const TRANSACTION_ITEMS_MAX = 100;

export type Image = WireItem | undefined;
type Projection = Pick<GetItemInput, 'ProjectionExpression' | 'ExpressionAttributeNames'>;
type Get = { readonly TableName: string; readonly Key: WireItem; readonly projection?: Projection };
type Query = Omit<QueryInput, 'ExpressionAttributeValues' | 'ExclusiveStartKey'>;
type QueryPage = Pick<QueryOutput, 'Count' | 'ScannedCount'> & { items: WireItem[]; last: WireItem | undefined };
type RawPage = Pick<QueryOutput, 'Count' | 'ScannedCount'> & { Items?: WireItem[]; LastEvaluatedKey?: WireItem };

/** A throttled read may never fit the capacity. */
const shrunk = (limit: number) => Math.ceil(limit / 10);

/** Repeats a throttled `read` with ever lower limits. */
export function shrinking<Result>(limit: number, read: (limit: number) => Promise<Result>): Promise<Result> {
  return read(limit).catch((error) =>
    limit > 1 && isThrottling(error) ? shrinking(shrunk(limit), read) : Promise.reject(error),
  );
}

function hasBinary(values: WireItem): boolean {
  for (const name in values) {
    const { B, BS, M, L } = values[name] ?? {};
    if (B !== undefined || BS || ((M || L) && hasBinary((M || L) as WireItem))) return true;
  }
  return false;
}

/** Most items have no binary value, and are not copied. */
function binaryConverter(convert: (binary: string | Uint8Array) => unknown): (item: WireItem) => WireItem {
  const converted = (value: WireValue): WireValue => {
    const { B, BS, M, L } = (value ?? {}) as { B?: string; BS?: string[]; M?: WireItem; L?: WireValue[] };
    if (B !== undefined) return { B: convert(B) };
    if (BS) return { BS: BS.map(convert) };
    if (M) return { M: mapValues(M, converted) };
    return L ? { L: L.map(converted) } : value;
  };
  return (item) => (hasBinary(item) ? mapValues(item, converted) : item);
}

const withBytes = binaryConverter((text) => decodeBase64(text as string));
export const withBase64 = binaryConverter((binary) => (typeof binary === 'string' ? binary : base64(binary)));

/** Only a Snowglobe database gets the last three. */
export type StoreOperation = keyof SyncServerOptions['db'] | 'describeTable' | 'updateTable' | 'listStreams';

export class Store {
  constructor(private readonly db: Partial<Record<StoreOperation, (input: never) => PromiseLike<unknown>>>) {}

  /** DynamoDB's error for a missing table does not name it. */
  async #call(operation: StoreOperation, input: object, targets: readonly Pick<Query, 'TableName'>[]) {
    try {
      return await this.db[operation]!(input as never);
    } catch (error) {
      if (Object(error).name === 'ResourceNotFoundException' && !(error instanceof RequestError)) {
        const tables = [...new Set(targets.map(({ TableName }) => TableName))].join(' or ');
        throw Object.assign(new Error(`The table ${tables} does not exist, or is not active`, { cause: error }), {
          name: 'ResourceNotFoundException',
        });
      }
      throw error;
    }
  }

  /** Reads distinct items in order, with one transaction for as many as fit. Only the first transaction shrinks if it is throttled. */
  async *read(keys: readonly Get[]): AsyncGenerator<Image[]> {
    for (let start = 0, limit = TRANSACTION_ITEMS_MAX; start < keys.length;) {
      const TransactItems = keys
        .slice(start, start + limit)
        .map(({ TableName, Key, projection }) => ({ Get: { TableName, Key: withBytes(Key), ...projection } }));
      const images = await retryConflicts(async () => {
        try {
          const { Responses } = (await this.#call('transactGetItems', { TransactItems }, keys)) as {
            Responses: ({ Item?: WireItem } | null)[];
          };
          return TransactItems.map((_, index) => Responses[index]?.Item && withBase64(Responses[index].Item));
        } catch (error) {
          if (isConflict(error)) return undefined;
          if (start === 0 && TransactItems.length > 1 && isThrottling(error)) limit = shrunk(TransactItems.length);
          // More than ten items can exceed 4 MB.
          else if (TransactItems.length > 10 && verdictOf(error, limit)) limit = 10;
          else throw error;
          return [];
        }
      });
      start += images.length;
      if (images.length > 0) yield images;
    }
  }

  async get(keys: readonly Get[]): Promise<Image[]> {
    const all: Image[] = [];
    for await (const images of this.read(keys)) all.push(...images);
    return all;
  }

  async query(query: Query, values: WireItem, after?: WireItem): Promise<QueryPage> {
    const start = after && { ExclusiveStartKey: withBytes(after) };
    const input = {
      ...query,
      ...start,
      ExpressionAttributeValues: withBytes(values),
      ConsistentRead: query.ConsistentRead ?? true,
    };
    const { Items = [], LastEvaluatedKey, Count, ScannedCount } = (await this.#call('query', input, [query])) as RawPage;
    return { items: Items.map(withBase64), last: LastEvaluatedKey && withBase64(LastEvaluatedKey), Count, ScannedCount };
  }

  async *scan(scan: Pick<Query, 'TableName'> & Record<string, unknown>): AsyncGenerator<WireItem> {
    let page: RawPage | undefined;
    do {
      const input = { ...scan, ConsistentRead: true, ExclusiveStartKey: page?.LastEvaluatedKey };
      page = (await retryThrottled(() => this.#call('scan', input, [scan]))) as RawPage;
      yield* page.Items ?? [];
    } while (page.LastEvaluatedKey);
  }

  /** Undefined unless the table's stream is enabled. */
  async streamLabel(TableName: string): Promise<string | undefined> {
    const { Table } = (await this.#call('describeTable', { TableName }, [{ TableName }])) as DescribeTableOutput;
    return Table!.StreamSpecification?.StreamEnabled ? Table!.LatestStreamLabel : undefined;
  }

  /** The stream may be disabled. Unlike DescribeTable, this does not call every shard of a spread database. */
  async newestStreamLabel(TableName: string): Promise<string | undefined> {
    let page: ListStreamsOutput | undefined;
    do {
      const input = { TableName, ExclusiveStartStreamArn: page?.LastEvaluatedStreamArn };
      page = (await this.#call('listStreams', input, [input])) as ListStreamsOutput;
    } while (page.LastEvaluatedStreamArn);
    return page.Streams?.at(-1)?.StreamLabel;
  }

  async updateTable(input: UpdateTableInput): Promise<void> {
    await this.#call('updateTable', input, [input]);
  }

  async write(actions: readonly Action[], ClientRequestToken?: string): Promise<void> {
    const TransactItems = actions.map((action) => mapAction(action, withBytes));
    const targets = actions.map((action) => actionParts(action)[1]);
    await this.#call('transactWriteItems', { TransactItems, ...(ClientRequestToken && { ClientRequestToken }) }, targets);
  }
}
