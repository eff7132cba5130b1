// The remote backend: a database whose engine is in another thread. It keeps each task until it has the result, and resends it if another
// owner takes over. The owner's deduplication cache keeps a write from being executed twice.
import { isRecord } from '../../base/checks.js';
import { responseWindow } from '../../base/codec/host-buffers.js';
import { hasEngine } from '../../base/edition.js';
import { DatabaseClosedError } from '../../base/errors.js';
import { hostMicrotask } from '../../base/host-timers.js';
import { deserializeError, errorOf } from '../../base/serialized-error.js';
import { StorageError } from '../../base/storage-error.js';
import type { EncodedRequest, EncodedResponse, StorageState } from '../../database/engine/backend.js';
import { RemoteResult } from '../../database/engine/control.js';
import { Pending } from '../../database/engine/pending.js';
import { SupersededError } from '../../database/engine/superseded-error.js';
import { type ControlTask, type LiveQuery, SwitchingBackend, type Task } from '../../database/engine/switching-backend.js';
import { type StorageEvent, StorageEvents } from '../../database/owner/storage-events.js';
import { storageStateOf } from './faults.js';
import {
  type ClientMessage,
  type Hello,
  isOwnerMessage,
  isStatus,
  nextOwnerId,
  type OwnerMessage,
  PROTOCOL,
  randomId,
  type Status,
  type Welcome,
} from './protocol.js';
import { StatusReplica } from './replica.js';
import type { PortTransport } from './transport.js';

export const mayWrite = ({ operation = '' }: Pick<EncodedRequest, 'operation'>): boolean =>
  !/Get|Query|Scan|Describe|List/.test(operation);

function responseOf(value: unknown): EncodedResponse {
  if (!ArrayBuffer.isView(value)) throw new Error('The owner of the database sent a malformed response');
  return { window: responseWindow(value as Uint8Array), address: 0, length: value.byteLength };
}

function storageEventOf({ message, cause, ...event }: NonNullable<Status['storage']>): StorageEvent {
  if (message === undefined) return event;
  return { ...event, error: new StorageError(event.reason ?? 'failed', message, cause && { cause: errorOf(cause) }) };
}

/** Returns an error if the arguments cannot be sent. The message may be posted much later, where nothing could catch it. */
function cloneArguments(task: ControlTask): TypeError | undefined {
  try {
    task.args = structuredClone(task.args);
    return undefined;
  } catch (cause) {
    return new TypeError(`The arguments of ${task.name}() cannot be sent to another thread`, { cause });
  }
}

export class RemoteBackend extends SwitchingBackend {
  readonly events = new StorageEvents();
  readonly hello: Hello = { kind: 'who', from: randomId(), protocol: PROTOCOL };
  /** Set before the first message. What it receives goes to {@link receive}. */
  transport: PortTransport<ClientMessage> | undefined;
  /** Called with each message of the current owner, and of one that is opening the database or has another protocol version. */
  onMessage: (message: OwnerMessage) => void = () => {};
  protected readonly detachedState = new StatusReplica((isObserved) =>
    this.#send({ kind: 'observe', from: this.hello.from, isObserved }),
  );
  /** Clients that share a port receive each other's responses, so each one numbers its tasks from a random start. */
  protected override lastNumber = Math.floor(this.hello.from / 2);
  protected readonly hasFailover: boolean = false;
  #tasks = new Map<number, Task>();
  #isUnsorted = false;
  #owner: number | undefined;
  #link: number | undefined;
  /** The highest owner id so far. */
  latestOwner = 0;
  #isPaused = false;
  /** Set while tasks fail instead of waiting for an owner. */
  #unavailable: (() => Error) | undefined;

  get hasOwner(): boolean {
    return this.#owner !== undefined;
  }

  get hasUnsavedOwner(): boolean {
    return this.detachedState.status.isUnsaved === true;
  }

  /** Whether any task waits for the owner. */
  get isWaiting(): boolean {
    return this.#tasks.size > 0;
  }

  override get hasCoreOwner(): boolean {
    return this.session === undefined && this.detachedState.status.isCore === true;
  }

  override checkOwner(): void {
    if (this.#unavailable !== undefined) throw this.#unavailable();
  }

  storageState(): StorageState {
    return this.session?.storageState() ?? storageStateOf(this.detachedState.status);
  }

  protected dispatch(task: Task): void {
    const error = this.#unavailable?.() ?? (task.kind === 'control' ? cloneArguments(task) : undefined);
    if (error !== undefined) task.pending.reject(error);
    else {
      const { number } = task;
      this.#tasks.set(number, task);
      task.pending.onCancel = () => this.#tasks.delete(number) && this.#send({ kind: 'unsubscribe', number });
      if (this.#owner !== undefined) this.#transmit(task);
    }
  }

  /** Dispatches a task that was created earlier. It is sent before all later ones. */
  protected redispatch(task: Task): void {
    this.#isUnsorted = true;
    this.dispatch(task);
  }

  protected controlDetached(task: ControlTask): unknown {
    this.dispatch(task);
    return RemoteResult.of(task.name, task.pending.promise());
  }

  protected openLiveQuery(query: LiveQuery): void {
    const { number, operation, bytes, subscriber } = query;
    const unavailable = this.#unavailable;
    if (unavailable !== undefined) hostMicrotask(() => subscriber.fail(unavailable()));
    query.close = () => this.#send({ kind: 'unsubscribe', number });
    this.#send({ kind: 'subscribe', number, operation, bytes, acceptsParts: subscriber.acceptsParts });
  }

  protected rejectQueued(error: Error): void {
    for (const { pending } of this.takeTasks()) pending.reject(error);
  }

  #sortedTasks(): ReadonlyMap<number, Task> {
    if (this.#isUnsorted) this.#tasks = new Map([...this.#tasks].sort(([a], [b]) => a - b));
    this.#isUnsorted = false;
    return this.#tasks;
  }

  protected takeTasks(): Task[] {
    const tasks = [...this.#sortedTasks().values()];
    this.#tasks.clear();
    return tasks;
  }

  #send(message: ClientMessage): void {
    if (this.#owner !== undefined) this.transport?.send({ ...message, to: this.#owner });
  }

  #transmit(task: Task): void {
    const { number } = task;
    if (task.kind === 'control') {
      this.#send({ kind: 'control', number, name: task.name, args: task.args });
      return;
    }
    const { operation, bytes } = task.request;
    const [oldest] = this.#sortedTasks().keys();
    const id = { client: this.hello.from, number, acknowledged: oldest! - 1, isRetry: task.request.id !== undefined };
    if (hasEngine) {
      const [sent, known] = [task.request.id?.writers, this.detachedState.status.writers];
      Object.assign(id, { writers: known! < sent! ? known : (sent ?? known) });
    }
    this.transport?.batch({ kind: 'request', operation, bytes, ...id, to: this.#owner });
    task.request = { operation, bytes, id: { ...id, isRetry: true } };
  }

  /** Handles a message from the transport. Malformed ones are ignored. */
  receive(message: unknown): void {
    if (!isOwnerMessage(message)) return;
    if (message.kind === 'welcome') {
      this.#welcome(message);
      return;
    }
    // A superseded owner may report things that never took effect.
    if (message.kind !== 'opening' && (message.owner !== this.#owner || this.#owner === undefined)) return;
    if (message.kind === 'status') this.#update(message.status);
    else if (message.kind === 'leave') this.forgetOwner();
    else if ('number' in message) this.#deliver(message);
    this.onMessage(message);
  }

  #welcome(welcome: Welcome): void {
    const { owner, link, protocol, status } = welcome;
    // The owners on a port share no deduplication cache: switching from one that still serves would execute writes twice.
    if (this.#isPaused || (this.hasFailover ? owner < this.latestOwner : owner !== (this.#owner ?? owner))) return;
    if (protocol === PROTOCOL && !(isStatus(status) && isRecord(welcome.options))) return;
    const [isNewOwner, isNewLink] = [owner !== this.latestOwner, owner !== this.#owner || link !== this.#link];
    this.latestOwner = owner;
    if (protocol !== PROTOCOL) this.forgetOwner();
    else if (isNewLink) {
      this.#owner = owner;
      this.#link = link;
      this.#unavailable = undefined;
      this.detachedState.reset(status);
      if (status.storage === undefined) this.endOutage(isNewOwner);
      else if (status.storage.state !== this.events.state) this.events.tell(storageEventOf(status.storage), false);
      if (isNewOwner) this.switchSource(this.detachedState);
      if (this.isObserved || !this.hasFailover) this.detachedState.observe(this.isObserved);
      for (const task of this.#sortedTasks().values()) this.#transmit(task);
      for (const query of this.liveQueries.values()) this.openLiveQuery(query);
      this.sourceChanged(status);
    }
    this.onMessage(welcome);
  }

  /** An owner does not know of its predecessor's outage, so it would never report the end. */
  protected endOutage(isNewOwner = true): void {
    const { state, isGrowing } = this.events;
    if (state === 'unreadable' || ((state === 'failing' || isGrowing) && isNewOwner)) this.events.tell({ state: 'saved' });
  }

  #update(status: Status): void {
    this.detachedState.update(status);
    if (status.storage !== undefined) this.events.tell(storageEventOf(status.storage));
    this.sourceChanged(status);
  }

  #deliver(message: Extract<OwnerMessage, { number: number }>): void {
    // There is neither if the result of a resent task arrives twice, or the query was closed.
    const task = this.#tasks.get(message.number);
    const subscriber = this.liveQueries.get(message.number)?.subscriber;
    try {
      if (message.kind === 'error') throw deserializeError(message.error, (status) => this.metadata(status));
      if (message.kind === 'update') {
        if (task?.kind === 'control') task.onProgress?.(message.value as never);
        subscriber?.read(responseOf(message.value))();
      } else if (task !== undefined) {
        this.#tasks.delete(task.number);
        task.pending.resolve(task.kind === 'request' ? task.reader.read(responseOf(message.value)) : message.value);
      }
    } catch (error) {
      this.#tasks.delete(message.number);
      task?.pending.reject(error);
      subscriber?.fail(error);
    }
  }

  /** Makes this client the owner. Returns its id as such, and the tasks that it now has to run itself. */
  protected takeOver(): { readonly owner: number; readonly tasks: Task[] } {
    this.forgetOwner();
    this.#unavailable = undefined;
    this.latestOwner = nextOwnerId(this.latestOwner);
    return { owner: this.latestOwner, tasks: this.takeTasks() };
  }

  /** Fails all tasks and live queries with ServiceUnavailable, now and until there is another owner. */
  setUnavailable(reason: string): void {
    this.forgetOwner();
    // Among tabs, that error means that nothing was written, which is unknown for a request that a leader has received.
    for (const task of this.hasFailover ? this.#tasks.values() : []) {
      if (task.kind !== 'request' || task.request.id === undefined) continue;
      this.#tasks.delete(task.number);
      this.giveUp(task, new SupersededError(reason));
    }
    this.#fail(() => this.serviceError('ServiceUnavailable', 503, reason));
  }

  /** For an owner whose successor has no deduplication cache. Everything but writes is resent. */
  abandonOwner(reason: string): void {
    const sent = this.hasOwner ? this.takeTasks() : [];
    this.forgetOwner();
    for (const task of sent) {
      if (task.kind === 'control' || !mayWrite(task.request)) this.redispatch(task);
      else this.giveUp(task, new SupersededError(reason));
    }
  }

  #fail(error: () => Error): void {
    this.#unavailable = error;
    for (const { subscriber } of [...this.liveQueries.values()]) subscriber.fail(error());
    for (const { pending } of this.takeTasks()) pending.reject(error());
  }

  forgetOwner(): void {
    this.#owner = undefined;
  }

  /** While it is paused, the client accepts no owner. */
  setPaused(isPaused: boolean): void {
    if (isPaused) this.forgetOwner();
    this.#isPaused = isPaused;
  }

  /** The last flush of a worker, after {@link drain}: it also stops serving other tabs. An owner that has left stores its writes itself. */
  async flushDrained(): Promise<void> {
    const pending = new Pending<unknown>();
    const number = ++this.lastNumber;
    this.dispatch({ kind: 'control', number, name: 'database.flush', args: [true], run() {}, onProgress: undefined, pending });
    await pending.promise().catch((error) => this.hasOwner && Promise.reject(error));
  }

  /** Tells the owner to release what it holds for this client. */
  leave(): void {
    this.transport?.send({ kind: 'bye', from: this.hello.from });
    this.forgetOwner();
  }

  async close(): Promise<void> {
    this.leave();
    this.transport?.close();
    this.#fail(() => new DatabaseClosedError());
  }
}
