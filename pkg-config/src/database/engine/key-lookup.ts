// Looks up a table's primary key without executing a request. DescribeTable could wait for the storage or another shard, consume an injected
// fault, and appear in logs and metrics. So this only validates a PutItem, whose errors name each key attribute and its type.
import { Decoder } from '../../base/codec/decoder.js';
import { DocumentEncoder } from '../../base/codec/encoder.js';
import { requestShape } from '../../base/codec/request-shapes.js';
import type { Session } from './session.js';

const SAMPLES = { S: 'a', N: 1, B: Uint8Array.of(1) };

/** The types of the key attributes by name, the partition key first. */
export type PrimaryKey = ReadonlyMap<string, keyof typeof SAMPLES>;

/** `openLive` plans any operation, and then rejects one that is not a query. So there is always an error, and never an effect. */
function validatePut(session: Session, request: object): { name: string; message?: string } {
  const length = new DocumentEncoder(session.window, session).encode(request, requestShape('PutItem'));
  session.use((engine) => engine.openLive(session.operationNumber('PutItem')!, length));
  return new Decoder(session.window, 'json').decodeTree(session.address) as never;
}

/** Undefined if the table does not exist, and empty if it is unavailable. It overwrites the request area and the registers. */
export function primaryKeyOf(session: Session, TableName: string): PrimaryKey | undefined {
  const key = new Map<string, keyof typeof SAMPLES>();
  for (;;) {
    const Item = new Map([...key].map(([name, type]) => [name, SAMPLES[type]]));
    const { name, message = '' } = validatePut(session, { TableName, Item });
    if (name === 'ResourceNotFoundException') return undefined;
    const [, missing, mistyped, type = 'S'] =
      /Missing the key (.+) in the item$|Type mismatch for key (.+) expected: ([NB]) actual: S$/s.exec(message) ?? [];
    const attribute = missing ?? mistyped;
    if (attribute === undefined || key.get(attribute) === type) return key;
    key.set(attribute, type as keyof typeof SAMPLES);
  }
}
