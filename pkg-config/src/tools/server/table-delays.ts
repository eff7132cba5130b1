// dynalite's `--createTableMs`, `--updateTableMs` and `--deleteTableMs`. The durations of the engine's transient states are fixed, and come
// with AWS's rate limits. So the engine applies each change at once, and this endpoint shows the change's response until the delay is over.
import { isRecord } from '../../base/checks.js';
import { errorResponse, type HttpRequest, type HttpResponse } from '../../database/client/http.js';
import { errorIn } from './messages.js';
import type { Endpoint } from './routes.js';

/** Milliseconds, by operation. */
export type TableDelays = Readonly<Record<'CreateTable' | 'UpdateTable' | 'DeleteTable', number>>;

type Change = keyof TableDelays;

interface Transition {
  readonly change: Change;
  readonly description: object;
  readonly endMs: number;
}

const PARTICIPLES: Record<Change, string> = { CreateTable: 'created', UpdateTable: 'updated', DeleteTable: 'deleted' };
const ITEM_OPERATION = /^(?:(?:Get|Put|Update|Delete|BatchGet|BatchWrite)Item|Query|Scan)$/;

export class DelayedTables implements Endpoint {
  readonly #endpoint: Endpoint;
  readonly #delays: TableDelays;
  readonly #nowMs: () => number;
  /** By table name. */
  readonly #transitions = new Map<string, Transition>();

  constructor(endpoint: Endpoint, delays: TableDelays, nowMs = () => performance.now()) {
    this.#endpoint = endpoint;
    this.#delays = delays;
    this.#nowMs = nowMs;
  }

  describe(): unknown {
    return this.#endpoint.describe();
  }

  async exchange(request: HttpRequest): Promise<HttpResponse> {
    const operation = /^DynamoDB_20120810\.(\w+)$/.exec(request.headers['x-amz-target'] ?? '')?.[1];
    if (operation === undefined || request.method !== 'POST' || request.check !== undefined)
      return this.#endpoint.exchange(request);
    for (const [table, { endMs }] of this.#transitions) if (endMs <= this.#nowMs()) this.#transitions.delete(table);
    const input = this.#transitions.size === 0 ? {} : documentOf(request);
    const rejection = this.#rejection(operation, input);
    if (rejection !== undefined) {
      const checked = await this.#endpoint.exchange({ ...request, check: { service: 'dynamodb' } });
      return checked.status === 200 ? errorResponse(checked, { ...rejection, $metadata: { httpStatusCode: 400 } }) : checked;
    }
    const response = await this.#endpoint.exchange(request);
    if (operation === 'DescribeTable') return this.#described(input, response);
    if (response.status !== 200) return response;
    if (isChange(operation)) this.#begin(operation, response);
    return operation === 'ListTables' && this.#transitions.size > 0 ? this.#listed(input, response) : response;
  }

  #begin(change: Change, response: HttpResponse): void {
    const description = documentOf(response)['TableDescription'] as { TableName: string; TableStatus: string };
    if (description.TableStatus === 'ACTIVE') return;
    this.#transitions.set(description.TableName, { change, description, endMs: this.#nowMs() + this.#delays[change] });
  }

  #rejection(operation: string, { TableName, RequestItems }: Document): { name: string; message: string } | undefined {
    if (ITEM_OPERATION.test(operation)) {
      const tables = isRecord(RequestItems) ? Object.keys(RequestItems) : [TableName];
      const isCreating = tables.some((table) => this.#transitions.get(nameOf(table))?.change === 'CreateTable');
      return isCreating ? { name: 'ResourceNotFoundException', message: 'Requested resource not found' } : undefined;
    }
    const change = this.#transitions.get(nameOf(TableName))?.change;
    // The engine itself rejects CreateTable for a table that it still has.
    if (change === undefined || !isChange(operation) || (operation === 'CreateTable' && change !== 'DeleteTable'))
      return undefined;
    const message = `Attempt to change a resource which is still in use: Table is being ${PARTICIPLES[change]}: ${nameOf(TableName)}`;
    return { name: 'ResourceInUseException', message };
  }

  #described({ TableName }: Document, response: HttpResponse): HttpResponse {
    const transition = this.#transitions.get(nameOf(TableName));
    if (transition === undefined) return response;
    const isAllowed =
      response.status === 200 || (response.status === 400 && errorIn(response).name === 'ResourceNotFoundException');
    return isAllowed ? withBody(response, { Table: transition.description }) : response;
  }

  /** Adds the tables that are being deleted to a page of names. */
  #listed({ ExclusiveStartTableName, Limit }: Document, response: HttpResponse): HttpResponse {
    const page = documentOf(response) as { TableNames: string[]; LastEvaluatedTableName?: string };
    const deleting = [...this.#transitions].filter(([, { change }]) => change === 'DeleteTable').map(([table]) => table);
    const after = deleting.filter((table) => table > String(ExclusiveStartTableName ?? ''));
    const all = [...new Set([...page.TableNames, ...after])].sort();
    const TableNames = all.slice(0, Number(Limit ?? 100));
    const hasMore = all.length > TableNames.length || page.LastEvaluatedTableName !== undefined;
    return withBody(response, { TableNames, LastEvaluatedTableName: hasMore ? TableNames.at(-1) : undefined });
  }
}

type Document = Readonly<Record<string, unknown>>;

function isChange(operation: string): operation is Change {
  return Object.hasOwn(PARTICIPLES, operation);
}

/** Requests can name a table by its ARN. */
function nameOf(table: unknown): string {
  return typeof table === 'string' ? table.replace(/^arn:[^/]*\//, '') : '';
}

/** Empty for a malformed body, which the engine rejects. */
function documentOf({ body }: { body: Uint8Array }): Document {
  try {
    const document: unknown = JSON.parse(new TextDecoder().decode(body));
    return isRecord(document) ? document : {};
  } catch {
    return {};
  }
}

function withBody(response: HttpResponse, document: object): HttpResponse {
  const { 'x-amz-crc32': _, 'x-amzn-errortype': __, ...headers } = response.headers;
  return { status: 200, headers, body: new TextEncoder().encode(JSON.stringify(document)) };
}
