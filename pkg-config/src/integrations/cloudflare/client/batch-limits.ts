// Decides which calls share an RPC. The bounds use the largest response that a request can have: an object that returned the excess of a
// batch unexecuted would let the next RPC overtake it.
import { bodyStart } from '../protocol.js';
import { FlatView, inputOf, operationOf } from '../request-view.js';

export const BATCH_BYTES_MAX = 2 ** 20;
/** For a larger request, the RPC costs less than the copy into a batch. */
const CALL_BYTES_MAX = 256 * 1024;
/** The responses of a batch, in items of 400 KB. */
export const BATCH_ITEMS_MAX = 32;
/** A page has 1 MB. */
const PAGE_ITEMS = 3;
export const ALONE = Number.POSITIVE_INFINITY;

function readsIndex(operation: string, request: FlatView): boolean {
  try {
    return inputOf(operation, request).member('IndexName') !== undefined;
  } catch {
    // The object reports the invalid JSON.
    return false;
  }
}

function keysOf(request: FlatView): number {
  const tables = request.member('RequestItems');
  const name = tables?.size() === 1 ? tables.firstName() : undefined;
  return name === undefined ? ALONE : (tables?.member(name)?.member('Keys')?.size() ?? 0);
}

/**
 * How many items of the maximum size the response can have. A batch responds when its last call has finished, so this is {@link ALONE} for
 * calls that can wait for a backfill, for other shards or for the control plane.
 *
 * @param operation empty for an HTTP exchange
 */
export function responseItems(operation: string, frame: Uint8Array, isSpread: boolean): number {
  if (frame.length > CALL_BYTES_MAX) return ALONE;
  const request = new FlatView(frame, bodyStart(frame));
  const isHttp = operation === '';
  switch (operationOf(operation, request)) {
    case 'GetItem':
      return 1;
    case 'PutItem':
    case 'UpdateItem':
    case 'DeleteItem':
      return isHttp || request.member('ReturnValues') || request.member('ReturnValuesOnConditionCheckFailure') ? 1 : 0;
    case 'Query':
      return readsIndex(operation, request) ? ALONE : PAGE_ITEMS;
    case 'Scan':
      return isSpread || readsIndex(operation, request) ? ALONE : PAGE_ITEMS;
    case 'BatchWriteItem':
      return isSpread ? ALONE : 1;
    case 'BatchGetItem':
      return isSpread || isHttp ? ALONE : keysOf(request);
    default:
      return ALONE;
  }
}
