import type { DatabaseStatus, Snowglobe } from 'snowglobe';
import { fromBase64, toBase64 } from '../../../pkg-config/src/base/codec/base64-json.js';
import type { Document, Item } from './backend.js';
import { BasicBackend } from './basic.js';
import { answer, headersOf, UNSIGNED } from './exchange.js';
import { formatJson } from './json.js';
import { signed } from './signature.js';

/** A database of either entry, or a handle to one in a worker. */
export type LocalDatabase = Pick<Snowglobe, 'clientConfig'> & Partial<Pick<Snowglobe, 'live' | 'flush' | 'status' | 'version'>>;

/** A database in this page or its worker, with the features of `snowglobe/core`. */
export class LocalBackend<Database extends LocalDatabase = LocalDatabase> extends BasicBackend {
  constructor(
    protected readonly db: Database,
    readonly kind: 'browser' | 'page',
    readonly label: string,
    override readonly isInMemory = false,
  ) {
    super();
  }

  call(operation: string, input: Document): Promise<Document> {
    return callLocal(this.db, operation, input);
  }

  override scanUnmetered(input: Document): Promise<readonly Item[]> {
    if (this.db.live === undefined) return super.scanUnmetered(input);
    const query = JSON.parse(JSON.stringify(input), fromBase64) as { TableName: string };
    let stop: (() => void) | undefined;
    return new Promise<readonly Item[]>((resolve, reject) => {
      stop = this.db.live?.(query, ({ Items }) => resolve(JSON.parse(JSON.stringify(Items, toBase64)) as Item[]), reject);
    }).finally(() => stop?.());
  }

  /** A page that is left has no time to save anything, so it saves after each change. */
  override async settle(): Promise<void> {
    await this.db.flush?.();
  }

  override status(): Promise<DatabaseStatus> {
    return this.db.status?.() ?? super.status();
  }

  /** Rejects if the database is closed or has no owner. Unlike a request, `version()` uses up no injected fault. */
  async ping(): Promise<void> {
    await (this.db.version?.() ?? this.call('ListTables', { Limit: 1 }));
  }
}

/** Calls an operation in the same JSON that an endpoint reads and writes, so that the page has one representation of everything. */
export async function callLocal(db: LocalDatabase, operation: string, input: Document): Promise<Document> {
  const { requestHandler, signer, credentials, region } = db.clientConfig();
  const body = formatJson(input);
  // A database with the option `credentials` verifies signatures.
  const headers =
    signer === undefined
      ? await signed({ ...credentials, region }, 'https://snowglobe.invalid', headersOf(operation), body)
      : { ...headersOf(operation), authorization: UNSIGNED };
  const { response } = await requestHandler.handle({ method: 'POST', path: '/', headers, body });
  return answer(new TextDecoder().decode(response.body), response.statusCode);
}
