// Requests of bulk operations, which wait when the table is throttled.
import { type Document, isRefusal } from '../../../backend/backend.js';
import type { Writer } from '../../../state/writer.js';

const PAUSE_MS = 300;
const ATTEMPTS = 20;
const RETRYABLE = ['ProvisionedThroughputExceededException', 'ThrottlingException', 'TransactionInProgressException'];

/** Calls an operation, and retries with a growing pause while it is throttled. */
export async function callWithRetry(operation: string, input: Document, writer: Writer): Promise<Document> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await writer.call(operation, input);
    } catch (error) {
      if (attempt === ATTEMPTS || !isRefusal(error, ...RETRYABLE)) throw error;
      await new Promise((done) => setTimeout(done, PAUSE_MS * attempt));
    }
  }
}

/** Sends up to 25 write requests, and resends those that were not processed. */
export async function writeBatch(table: string, requests: readonly Document[], writer: Writer): Promise<void> {
  let RequestItems: Document = { [table]: requests };
  while (Object.keys(RequestItems).length > 0) {
    RequestItems = ((await callWithRetry('BatchWriteItem', { RequestItems }, writer))['UnprocessedItems'] ?? {}) as Document;
  }
}
