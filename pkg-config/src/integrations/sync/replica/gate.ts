// Hides the partitions that are being installed. Calls that may see them wait, and so do later calls that must not overtake those.
import { base64 } from '../../../base/bytes.js';
import { itemId } from '../keys.js';
import type { WireValue } from '../protocol.js';
import type { Subscription } from './outbox.js';

/** Marks the replica's own queries, which must not wait. */
export const OWN_PLACEHOLDER = '#snowglobe_sync';

const BY_KEY = /^(Query|(Get|Put|Update|Delete)Item|Batch(Get|Write)Item|Transact(Get|Write)Items)$/;
const UNLIMITED = /^(Scan|SearchVectors|database\.snapshot)$|Execute/;
const WRITE = /^(Put|Update|Delete)|Write|Execute/;
const ANY = '*';

/** Whether it is a call of the application that may see or change items. */
export const isDataCall = (operation: string | undefined, request: unknown): boolean =>
  !Object(request).ExpressionAttributeNames?.[OWN_PLACEHOLDER] &&
  (!operation || BY_KEY.test(operation) || UNLIMITED.test(operation));

const valueId = ({ S, N, B }: WireValue): string =>
  itemId('', ['key'], { key: { S, N, B: B instanceof Uint8Array ? base64(B) : B } });

/** The partitions that calls may use. It takes each scalar of a request for a partition key, which spares it the parsing of expressions. */
class Footprint {
  readonly tables = new Set<string>();
  readonly values = new Set<string>();

  static of(operation: string | undefined, request: unknown): Footprint | undefined {
    const { IndexName, RequestItems, TableName, TransactItems } = Object(request);
    const isByKey = BY_KEY.test(operation ?? '');
    if (!isDataCall(operation, request)) return undefined;
    const footprint = new Footprint();
    const actions = Object.values(Object(TransactItems)).flatMap((action) => Object.values(Object(action)));
    const tables = [TableName, ...Object.keys(Object(RequestItems)), ...actions.map((input) => Object(input).TableName)];
    // A table may be named by its ARN.
    for (const table of tables) if (typeof table === 'string') footprint.tables.add(table.split('/').pop()!);
    if (footprint.tables.size === 0) footprint.tables.add(ANY);
    if (isByKey && !IndexName) footprint.#collect(request);
    else footprint.values.add(ANY);
    return footprint;
  }

  #collect(node: unknown): void {
    if (typeof node !== 'object' || node === null) return;
    const { S, N, B } = node as WireValue;
    if (typeof S !== 'string' && typeof N !== 'string' && !(B instanceof Uint8Array))
      for (const child of Object.values(node)) this.#collect(child);
    else
      try {
        this.values.add(valueId(node as WireValue));
      } catch {
        // The engine rejects an invalid number.
      }
  }

  add({ tables, values }: Footprint): void {
    for (const table of tables) this.tables.add(table);
    for (const value of values) this.values.add(value);
  }

  overlaps(other: Footprint): boolean {
    const intersect = (own: Set<string>, others: Set<string>) =>
      others.size > 0 && (own.has(ANY) || others.has(ANY) || [...own].some((element) => others.has(element)));
    return intersect(this.tables, other.tables) && intersect(this.values, other.values);
  }
}

export class Gate {
  readonly #hidden = new Footprint();
  /** Those of the waiting calls. */
  #reads = new Footprint();
  #writes = new Footprint();
  readonly #waiting: ((error?: unknown) => void)[] = [];

  /** `onWait` is called for the first call that waits. Calls on `ownTable` never do. */
  constructor(
    private readonly ownTable: string,
    private readonly onWait: () => void,
  ) {}

  hide({ TableName, Key, names }: Subscription): void {
    this.#hidden.tables.add(TableName);
    this.#hidden.values.add(valueId(Key[names[0]!]!));
  }

  covers(operation: string | undefined, request: unknown): boolean {
    return Footprint.of(operation, request)?.overlaps(this.#hidden) === true;
  }

  holds(operation: string | undefined, request: unknown, resume: (error?: unknown) => void): boolean {
    const footprint = Footprint.of(operation, request);
    if (!footprint || footprint.tables.has(this.ownTable)) return false;
    const isWrite = !operation || WRITE.test(operation);
    // The outbox has the order of the calls.
    const isBehind = isWrite
      ? this.#writes.tables.size > 0 || footprint.overlaps(this.#reads)
      : footprint.overlaps(this.#writes);
    if (!isBehind && !footprint.overlaps(this.#hidden)) return false;
    (isWrite ? this.#writes : this.#reads).add(footprint);
    if (this.#waiting.push(resume) === 1) this.onWait();
    return true;
  }

  whenEmpty(): Promise<void> | undefined {
    return this.#waiting.length > 0 ? new Promise((resolve) => this.#waiting.push(() => resolve())) : undefined;
  }

  /** Runs the waiting calls in order, or fails them. */
  release(error?: unknown): void {
    [this.#reads, this.#writes] = [new Footprint(), new Footprint()];
    for (const resume of this.#waiting.splice(0)) resume(error);
  }
}
