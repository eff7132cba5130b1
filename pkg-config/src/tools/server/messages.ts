// The requests and replies of the server's routes, independent of the host's HTTP server.
import type { HttpRequest, HttpResponse } from '../../database/client/http.js';

/** A request whose body has been read. `path` includes the query string. */
export type ServerRequest = Pick<HttpRequest, 'method' | 'path' | 'host' | 'headers' | 'body' | 'sourceIp'>;

/** A complete response. */
export interface BodyReply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
}

/** A response in DynamoDB's protocol: the host compresses it and adds its checksum. */
export interface ApiReply {
  readonly api: HttpResponse;
}

/** Where server-sent events go. Its methods do nothing once the stream has ended. */
export interface EventSink {
  /** `data` is JSON, which has no line breaks. */
  send(data: string, name?: string): void;
  /** Sends an {@link eventText} without copying it, so many clients can share the bytes. Calls `onSent` when they have left the process. */
  sendShared(event: Uint8Array, onSent: () => void): void;
  end(): void;
}

export function eventText(data: string, name?: string): string {
  return `${name === undefined ? '' : `event: ${name}\n`}data: ${data}\n\n`;
}

/** Server-sent events. `subscribe` returns the function that the host calls when the stream has ended. */
export interface EventReply {
  subscribe(sink: EventSink): () => void;
}

export type Reply = BodyReply | ApiReply | EventReply;

export function json(status: number, value: unknown, headers: Record<string, string> = {}): BodyReply {
  return { status, headers: { 'content-type': 'application/x-amz-json-1.0', ...headers }, body: JSON.stringify(value) };
}

/** A ValidationException in DynamoDB's protocol, readable by pages of the allowed origins. */
export function validationError(message: string): HttpResponse {
  const body = JSON.stringify({ __type: 'com.amazon.coral.validate#ValidationException', message });
  const headers = { 'content-type': 'application/x-amz-json-1.0', 'access-control-allow-origin': '*' };
  return { status: 400, headers, body: new TextEncoder().encode(body) };
}

/** The name and the message of an error in DynamoDB's protocol. */
export function errorIn({ body }: HttpResponse): { name: string; message: string } {
  const error = JSON.parse(new TextDecoder().decode(body)) as { __type: string; message?: string; Message?: string };
  return { name: error.__type.slice(error.__type.indexOf('#') + 1), message: error.message ?? error.Message ?? '' };
}

/** A method's arguments. JSON has no `undefined`, so `null` stands for an omitted one. @throws TypeError or SyntaxError for other bodies */
export function argumentsOf(body: Uint8Array): unknown[] {
  if (body.length === 0) return [];
  const given: unknown = JSON.parse(new TextDecoder().decode(body));
  if (Array.isArray(given)) return given.map((value: unknown) => value ?? undefined);
  throw new TypeError("The request body must be an array of the method's arguments, such as [3]");
}
