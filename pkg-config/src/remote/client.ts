// The database as a tab sees it that does not have it open. Calls are kept until they are answered, and are sent again if another owner
// takes over.

import { DatabaseClosedError } from '../base/errors.js';
import { hostMicrotask } from '../base/host-timers.js';
import { Status } from '../engine/engine.js';
import type { OwnKey } from '../storage/encryption/encrypted-storage.js';
import type { PositionCommand } from '../streams/positions.js';
import { errorTree } from './areas.js';
import {
  type Addressed,
  type Call,
  drawId,
  drawOwner,
  type GuestMessage,
  type News,
  type OwnerMessage,
  PROTOCOL,
  type Question,
  type SharedOptions,
} from './protocol.js';
import { Line } from './transport.js';

/** A call of this tab. */
export type NumberedCall = Pick<Call, 'number' | 'operation' | 'request'>;

/** What a call came to. */
export interface Answer {
  readonly number: number;
  readonly status: number;
  readonly response: Uint8Array;
}

/** What came with an owner's first word. */
export interface Welcome {
  readonly options: SharedOptions;
  readonly protocol: number;
  readonly hasPresence: boolean | undefined;
}

interface Asked {
  readonly question: Question;
  readonly key: OwnKey | undefined;
  readonly command: PositionCommand | undefined;
  resolve(value: Uint8Array | string[] | undefined): void;
  reject(error: unknown): void;
}

const NO_NEWS: News = { aheadMs: 0, recorded: 0, noted: 0 };

/** How many events are kept, as the engine does. */
const NOTES_MAX = 1_024;

/** Sends calls to whoever owns the database. */
export class RemoteDatabase {
  readonly id = drawId();
  #calls = new Map<number, NumberedCall>();
  #isUnsorted = false;
  readonly #questions = new Map<number, Asked>();
  readonly #followed = new Map<number, Extract<GuestMessage, { kind: 'follow' }>>();
  #line: Line<GuestMessage & Addressed, OwnerMessage> | undefined;
  #owner: number | undefined;
  #link: number | undefined;
  /** The last owner that was heard of. */
  #latest = 0;
  #number = 0;
  /** True while this tab is the owner itself, and until its own calls are back here. */
  #isPaused = false;
  /** Why nobody answers. */
  #refusal: string | undefined;
  /** What the owner has told of the database. */
  news = NO_NEWS;
  /** Called with each answer. */
  onAnswer: (answer: Answer) => void = () => {};
  /** Called with news of a query that is followed. */
  onChange: (change: Answer) => void = () => {};
  /** Called when the owner has told something new. */
  onNews: (news: News) => void = () => {};
  /** Called when an owner answers for the first time. */
  onWelcome: (welcome: Welcome) => void = () => {};
  /** Called when the owner gives the database up. */
  onLeave: () => void = () => {};
  /** Called with the name of the lock that a worker holds while it serves. */
  onPresence: (lock: string | undefined) => void = () => {};
  /** Called whenever the owner is heard. */
  onHeard: () => void = () => {};

  /** Whether an owner answers. */
  get hasOwner(): boolean {
    return this.#owner !== undefined;
  }

  /** Whether anything waits for the owner. */
  get isWaiting(): boolean {
    return this.#calls.size + this.#questions.size > 0;
  }

  /** Listens to a port on which an owner may answer. */
  listen(port: ConstructorParameters<typeof Line>[0], ended?: () => void): void {
    this.#line?.end();
    this.#line = new Line<GuestMessage & Addressed, OwnerMessage>(port, (message) => this.#hear(message), ended);
  }

  /** Asks through a port who the owner is. */
  static introduction(from: number): GuestMessage {
    return { kind: 'who', from, protocol: PROTOCOL };
  }

  say(message: GuestMessage): void {
    this.#line?.say({ ...message, to: this.#owner });
  }

  /** Sends a call; returns its number. */
  call(operation: string | undefined, request: Uint8Array): number {
    const number = this.nextNumber();
    this.#add({ number, operation, request }, false);
    return number;
  }

  /** Numbers a call, also one that this tab runs itself. */
  nextNumber(): number {
    return ++this.#number;
  }

  /** Sends a call that this tab has run as the owner, without effect. It goes before all calls that were made after it. */
  resend(call: NumberedCall): void {
    this.#isUnsorted = true;
    this.#add(call, true);
  }

  #add(call: NumberedCall, isAgain: boolean): void {
    this.#calls.set(call.number, call);
    if (this.#refusal !== undefined) this.#refuse(this.#refusal);
    else if (this.#owner !== undefined) this.#send(call, isAgain);
  }

  /** The calls without a response, in the order in which they were made. */
  #waiting(): ReadonlyMap<number, NumberedCall> {
    if (this.#isUnsorted) this.#calls = new Map([...this.#calls].sort(([a], [b]) => a - b));
    this.#isUnsorted = false;
    return this.#calls;
  }

  #send({ number, operation, request }: NumberedCall, isAgain: boolean): void {
    const answered = this.#answered();
    this.#line?.saySoon({ kind: 'call', from: this.id, number, answered, operation, request, isAgain, to: this.#owner });
  }

  /** Up to which call all are answered. */
  #answered(): number {
    const [first] = this.#waiting().keys();
    return first! - 1;
  }

  /** Follows a query; returns its number. */
  follow(operation: string, request: Uint8Array): number {
    const number = ++this.#number;
    const message = { kind: 'follow', number, operation, request } as const;
    this.#followed.set(number, message);
    if (this.#owner !== undefined) this.say(message);
    return number;
  }

  unfollow(number: number): void {
    if (this.#followed.delete(number)) this.say({ kind: 'unfollow', number });
  }

  /** The queries that are followed. */
  get followed(): readonly Extract<GuestMessage, { kind: 'follow' }>[] {
    return [...this.#followed.values()];
  }

  /** Asks the owner; `key` is the one that the database gets by `changeKey`, and `command` is that of `position`. */
  ask(question: Question, key?: OwnKey, command?: PositionCommand): Promise<Uint8Array | string[] | undefined> {
    return new Promise((resolve, reject) => {
      if (this.#refusal !== undefined) {
        reject(new Error(this.#refusal));
        return;
      }
      const number = ++this.#number;
      const asked = { question, key, command, resolve, reject };
      this.#questions.set(number, asked);
      if (this.#owner !== undefined) this.#ask(number, asked);
    });
  }

  #ask(number: number, { question, key, command }: Asked): void {
    this.say({ kind: 'ask', from: this.id, number, question, ...(key && { key }), ...(command && { command }) });
  }

  #hear(message: OwnerMessage): void {
    if (message.kind === 'welcome') this.#welcome(message);
    // Another owner was overtaken. What it says may never have happened.
    if (message.kind !== 'opening' && message.owner !== this.#owner) return;
    this.onHeard();
    switch (message.kind) {
      case 'opening':
      case 'welcome':
        break;
      case 'answer':
        // Told twice if it was sent again.
        if (this.#calls.delete(message.number)) this.onAnswer(message);
        break;
      case 'change':
        if (!this.#followed.has(message.number)) break;
        if (message.status === Status.Failed) this.#followed.delete(message.number);
        this.onChange(message);
        break;
      case 'told':
        this.#told(message);
        break;
      case 'news':
        this.#learn(message.news);
        break;
      case 'presence':
        this.onPresence(message.lock);
        break;
      case 'leave':
        this.#owner = undefined;
        this.onLeave();
        break;
    }
  }

  #welcome({ owner, link, options, protocol, news, hasPresence }: Extract<OwnerMessage, { kind: 'welcome' }>): void {
    if (this.#isPaused || (owner === this.#owner && link === this.#link) || owner < this.#latest) return;
    this.#link = link;
    this.#refusal = undefined;
    this.#latest = owner;
    const isFirst = this.#owner === undefined && this.news === NO_NEWS;
    this.#owner = owner;
    this.#learn(news);
    this.onWelcome({ options, protocol, hasPresence });
    for (const call of this.#waiting().values()) this.#send(call, !isFirst);
    for (const followed of this.#followed.values()) this.say(followed);
    for (const [number, asked] of this.#questions) this.#ask(number, asked);
  }

  #told({ number, value, problem }: Extract<OwnerMessage, { kind: 'told' }>): void {
    const asked = this.#questions.get(number);
    this.#questions.delete(number);
    if (problem === undefined) asked?.resolve(value);
    else if (asked !== undefined) asked.reject(new Error(problem));
    else {
      // An order that could not be carried out. Whoever gave it has gone on.
      hostMicrotask(() => {
        throw new TypeError(problem);
      });
    }
  }

  #learn(news: News): void {
    const { chronicle } = this.news;
    this.news = { ...this.news, ...news };
    if (news.chronicle !== undefined && chronicle !== undefined) {
      const notes = [...chronicle.notes, ...news.chronicle.notes].slice(-NOTES_MAX);
      this.news = { ...this.news, chronicle: { noted: news.chronicle.noted, notes } };
    }
    this.onNews(news);
  }

  /** Hands over everything that waits, because this tab has become the owner. It gets a name for that. */
  takeOver(): { readonly owner: number; readonly calls: NumberedCall[]; readonly questions: Asked[] } {
    const calls = [...this.#waiting().values()];
    const questions = [...this.#questions.values()];
    this.#calls.clear();
    this.#questions.clear();
    this.#owner = undefined;
    this.#refusal = undefined;
    this.#latest = drawOwner(this.#latest);
    return { owner: this.#latest, calls, questions };
  }

  /** Lets everything fail that waits, and all later calls, until there is another owner. */
  refuse(reason: string): void {
    this.#refusal = reason;
    for (const number of this.#followed.keys()) {
      this.#followed.delete(number);
      this.onChange({ number, status: Status.Failed, response: errorTree('ServiceUnavailable', 503, reason) });
    }
    for (const { reject } of this.#questions.values()) reject(new Error(reason));
    this.#questions.clear();
    this.#refuse(reason);
  }

  #refuse(reason: string): void {
    const response = errorTree('ServiceUnavailable', 503, reason);
    for (const number of this.#calls.keys()) {
      this.#calls.delete(number);
      // Whoever has called waits for its ticket first.
      hostMicrotask(() => this.onAnswer({ number, status: Status.Failed, response }));
    }
  }

  /** Sends nothing to the owner any more: it is gone. */
  forget(): void {
    this.#owner = undefined;
  }

  /** Accepts no owner until {@link resume}. */
  pause(): void {
    this.forget();
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
  }

  /** Tells the owner that it is not needed for now. */
  leave(): void {
    this.#line?.say({ kind: 'bye' });
    this.forget();
  }

  /** Listens no longer to a port on which nobody has answered. A farewell would wait there, and send away whoever comes next. */
  giveUp(): void {
    this.#line?.end();
  }

  end(): void {
    this.leave();
    this.#line?.end();
    for (const { reject } of this.#questions.values()) reject(new DatabaseClosedError());
    this.#questions.clear();
  }
}
