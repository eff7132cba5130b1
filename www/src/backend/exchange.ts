// How a request to DynamoDB and its answer are written in HTTP. Both kinds of region read and write the same.
import { type Document, ServiceError } from './backend.js';

/** The authorization for regions that verify no signature. It names no region, so ARNs have the one that the server was started with. */
export const UNSIGNED = 'AWS4-HMAC-SHA256 Credential=console/20300101//dynamodb/aws4_request, SignedHeaders=host, Signature=0';

/** The operations of DynamoDB Streams, which is a service of its own. */
const OF_STREAMS = new Set(['ListStreams', 'DescribeStream', 'GetShardIterator', 'GetRecords']);

export function headersOf(operation: string): Record<string, string> {
  const service = OF_STREAMS.has(operation) ? 'DynamoDBStreams' : 'DynamoDB';
  return {
    'content-type': 'application/x-amz-json-1.0',
    'x-amz-target': `${service}_20120810.${operation}`,
    // The request log omits requests with this header.
    'x-snowglobe-client': 'console',
  };
}

function parseBody(text: string, status: number): Document {
  try {
    return text === '' && status === 200 ? {} : (JSON.parse(text) as Document);
  } catch {
    throw new Error(`The response is not DynamoDB JSON (HTTP ${status}): ${text.slice(0, 200)}`);
  }
}

export function answer(text: string, status: number): Document {
  const body = parseBody(text, status);
  if (status === 200) return body;
  const type = String(body['__type'] ?? 'UnknownError');
  throw new ServiceError(type.slice(type.lastIndexOf('#') + 1), String(body['message'] ?? body['Message'] ?? ''), status);
}
