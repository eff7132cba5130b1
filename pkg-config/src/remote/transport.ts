// A line between two sides: a BroadcastChannel, a MessagePort, a worker, or the global scope inside one.
import { hostMicrotask } from '../base/host-timers.js';

/** What messages can go through. */
export interface Port {
  postMessage(message: unknown): void;
}

interface WebPort extends Port {
  addEventListener(type: string, listener: (event: { data?: unknown; message?: string }) => void): void;
  removeEventListener(type: string, listener: (event: { data?: unknown; message?: string }) => void): void;
  start?(): void;
}

/** A worker of Node. */
interface NodePort extends Port {
  on(type: string, listener: (data: unknown) => void): void;
  off(type: string, listener: (data: unknown) => void): void;
}

/** Marks our messages: a port may have others, too. */
const MARK = 'snowglobe';

/** So many messages go together at most. */
const TOGETHER_MAX = 256;

/** Whether something is a {@link Port}. */
export function isPort(value: unknown): value is Port {
  const port = value as Partial<WebPort & NodePort> | null | undefined;
  return typeof port?.postMessage === 'function' && typeof (port.addEventListener ?? port.on) === 'function' && !isStub(port);
}

/** Whether something is an RPC stub, such as a Durable Object's: it has a method of every name, so it looks like a port. */
export function isStub(value: unknown): boolean {
  return typeof (value as { snowglobeHasNoSuchMethod?: unknown } | null | undefined)?.snowglobeHasNoSuchMethod === 'function';
}

/** Calls `failed` with the error of a worker that ends its program. Returns what ends that. A MessagePort has no errors. */
export function onWorkerError(port: Port, failed: (error: Error) => void): () => void {
  const web = port as Partial<WebPort>;
  if (web.addEventListener !== undefined) {
    const listener = (event: { message?: string }): void => {
      failed(new Error(event.message ?? 'its program cannot be loaded'));
    };
    web.addEventListener('error', listener);
    return () => web.removeEventListener!('error', listener);
  }
  const worker = port as NodePort;
  const listener = (error: unknown): void => failed(error as Error);
  worker.on('error', listener);
  return () => worker.off('error', listener);
}

/** Says messages of one type, and hears those of another. */
export class Line<Said extends object, Heard extends object> {
  readonly #port: Port;
  readonly #unlisten: () => void;
  /** What is sent together at the end of this turn. */
  #waiting: Said[] = [];
  #isEnded = false;

  constructor(port: Port, hear: (message: Heard) => void, ended: () => void = () => {}) {
    this.#port = port;
    const take = (data: unknown): void => {
      const message = (data as Record<string, unknown> | null | undefined)?.[MARK];
      if (Array.isArray(message)) message.forEach(hear);
      else if (typeof message === 'object' && message !== null) hear(message as Heard);
    };
    const { addEventListener } = port as Partial<WebPort>;
    if (addEventListener === undefined) {
      const worker = port as NodePort;
      worker.on('message', take);
      worker.on('exit', ended);
      this.#unlisten = () => {
        worker.off('message', take);
        worker.off('exit', ended);
      };
      return;
    }
    const web = port as WebPort;
    const listener = (event: { data?: unknown }): void => take(event.data);
    web.addEventListener('message', listener);
    web.addEventListener('close', ended);
    web.start?.();
    this.#unlisten = () => {
      web.removeEventListener('message', listener);
      web.removeEventListener('close', ended);
    };
  }

  say(message: Said): void {
    // Whoever has left has closed the port, maybe.
    if (this.#isEnded) return;
    this.#send();
    this.#port.postMessage({ [MARK]: message });
  }

  /** Says a message together with others of this turn. So calls that are made together are carried out and stored together. */
  saySoon(message: Said): void {
    this.#waiting.push(message);
    if (this.#waiting.length === 1) hostMicrotask(() => this.#send());
    else if (this.#waiting.length === TOGETHER_MAX) this.#send();
  }

  #send(): void {
    const messages = this.#waiting;
    if (messages.length === 0) return;
    this.#waiting = [];
    if (!this.#isEnded) this.#port.postMessage({ [MARK]: messages });
  }

  /** Says and hears nothing more. */
  end(): void {
    this.#send();
    this.#isEnded = true;
    this.#unlisten();
  }
}
