// The parts of Cloudflare's runtime that this folder uses, so that it compiles without Cloudflare's types.
import type { DurableObjectStorageLike } from '../../hosts/durable-object/durable-object.js';

export interface HostAlarm {
  getAlarm(): Promise<number | null>;
  setAlarm(time: number): Promise<void>;
  deleteAlarm(): Promise<void>;
}

/** The argument of `alarm()`. */
export interface AlarmInfo {
  readonly isRetry?: boolean;
  readonly retryCount?: number;
  readonly scheduledTime?: number;
}

export interface ObjectStorage extends DurableObjectStorageLike, HostAlarm {
  deleteAll(): Promise<void>;
  sync(): Promise<void>;
}

export interface HibernatingSocket {
  send(message: string): void;
  close(code?: number, reason?: string): void;
  serializeAttachment(value: unknown): void;
  deserializeAttachment(): unknown;
}

export interface AutoResponse {
  readonly request: string;
}

/** Either end of a connection that does not hibernate. */
export interface Socket extends Pick<HibernatingSocket, 'send' | 'close'> {
  accept(): void;
  addEventListener(type: 'message' | 'close' | 'error', listener: (event: { data?: unknown; code?: number }) => void): void;
}

export interface ObjectId {
  readonly name?: string | undefined;
  readonly jurisdiction?: string | undefined;
  toString(): string;
}

export interface Namespace {
  idFromName(name: string): ObjectId;
  /** @throws TypeError if the id belongs to another namespace */
  idFromString(id: string): ObjectId;
  jurisdiction(name: string): Namespace;
  get(
    id: ObjectId,
    options: object,
  ): {
    snowglobe(frame: Uint8Array): Promise<unknown>;
    fetch(url: string, init: RequestInit): Promise<Response & { readonly webSocket?: Socket | null }>;
  };
}

/** `ctx` of a Durable Object. */
export interface ObjectState {
  readonly id: ObjectId;
  readonly storage: ObjectStorage;
  blockConcurrencyWhile<Result>(work: () => Promise<Result>): Promise<Result>;
  acceptWebSocket(socket: HibernatingSocket, tags?: string[]): void;
  getWebSockets(tag?: string): HibernatingSocket[];
  getTags(socket: HibernatingSocket): string[];
  getWebSocketAutoResponse(): AutoResponse | null;
  setWebSocketAutoResponse(pair: AutoResponse): void;
}

export const runtime = globalThis as unknown as {
  readonly WebSocketPair: new () => Record<0 | 1, HibernatingSocket & Socket>;
  readonly WebSocketRequestResponsePair: new (request: string, response: string) => AutoResponse;
};
