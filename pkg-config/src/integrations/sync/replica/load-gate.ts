// Holds the calls whose result depends on an item that the replica does not know. See "Unknown items" in docs/internals/sync.md.
import { fromBase64 } from '../../../base/codec/base64-json.js';
import { hostMicrotask } from '../../../base/host-timers.js';
import type { CallGate, Resume } from '../../../database/engine/replica-hooks.js';
import { notSubscribed } from './capture.js';
import { plainError } from './exchange.js';
import { type Gate, isDataCall, OWN_PLACEHOLDER } from './gate.js';
import { asWire, type ItemUse, KEYED, usesOf } from './item-uses.js';
import type { Address, Knowledge } from './knowledge.js';
import { PAGES_TABLE } from './pages.js';
import type { ReplicaStore } from './store.js';

interface Use extends ItemUse {
  readonly address: Address | undefined;
}

interface Call {
  readonly operation: string | undefined;
  readonly request: unknown;
  readonly uses: readonly Use[];
  readonly resume: Resume;
  /** Set once it has requested a round; `isOver` when that has ended. */
  round?: { isOver?: boolean; error?: unknown };
  /** Set while an installation hides its partition. */
  isHidden?: boolean;
}

/** It depends on no unknown item, on this one, or on a partition that has changed during the check. */
type Finding = Use | 'known' | 'changed';

const BLIND_WRITE = /^(Put|Delete|BatchWrite)Item$/;
const REQUEST_ERRORS = ['ValidationException', 'ResourceNotFoundException'];

const isWrite = ({ kind }: Use): boolean => kind !== 'Get';

export class LoadGate implements CallGate {
  #installation: Gate | undefined;
  /** In their order of arrival. */
  readonly #calls = new Set<Call>();
  /** Those that are not checked yet. The check needs no network, so all later calls wait for it, and keep their order. */
  readonly #unchecked = new Set<Call>();
  #isReviewing = false;
  #isReviewDue = false;

  /** `load` starts a round. It returns undefined if only the application may do that. */
  constructor(
    private readonly store: ReplicaStore,
    private readonly knowledge: Knowledge,
    private readonly load: () => Promise<void> | undefined,
  ) {}

  /** Calls pass the gate of an installation first. */
  setInstallation(gate: Gate | undefined): void {
    this.#installation = gate;
    this.store.session.setGate(this);
  }

  covers(operation: string | undefined, request: () => unknown): boolean {
    return this.#installation?.covers(operation, request()) === true;
  }

  whenEmpty(): Promise<void> | undefined {
    return this.#installation?.whenEmpty();
  }

  holds(operation: string | undefined, decode: () => unknown, resume: Resume): boolean {
    if (!this.#installation && this.#calls.size === 0 && operation !== undefined) {
      if (!KEYED.test(operation) || (BLIND_WRITE.test(operation) && this.knowledge.isAllLoaded)) return false;
    }
    const request = decode();
    const next = (error?: unknown): void => {
      if (error || !this.#add(operation, request, resume)) resume(error);
    };
    return this.#installation?.holds(operation, request, next) || this.#add(operation, request, resume);
  }

  /** Returns false if the call can run now. */
  #add(operation: string | undefined, request: unknown, resume: Resume): boolean {
    if (!isDataCall(operation, request) || Object(request).TableName === PAGES_TABLE) return false;
    const uses = usesOf(operation, request).map((use) => ({ ...use, address: this.knowledge.addressOf(use) }));
    const call = { operation, request, uses, resume };
    if (this.#unchecked.size === 0 && !this.#isBehind(call) && this.#doubtful(uses).length === 0) return false;
    this.#calls.add(call);
    this.#unchecked.add(call);
    this.review();
    return true;
  }

  /** Whether an earlier write of one of its items is waiting. */
  #isBehind(call: Call): boolean {
    for (const earlier of this.#calls) {
      if (earlier === call) break;
      const isShared = ({ address }: Use) => address && call.uses.some((use) => use.address?.id === address.id);
      if (earlier.uses.some((use) => isWrite(use) && isShared(use))) return true;
    }
    return false;
  }

  /** The uses outside the loaded partitions whose result depends on the item. */
  #doubtful(uses: readonly Use[]): Use[] {
    const { knowledge, store } = this;
    const open = uses.filter(({ address }) => !knowledge.isLoaded(address));
    const isClosed = store.capture.isOpening || store.outbox.times.has('signOut');
    // `Capture` rejects it, with the better reason.
    if (open.some((use) => isWrite(use) && (isClosed || !knowledge.subscriptionOf(use.address)))) return [];
    return open.filter((use) => this.#dependsOnItem(use));
  }

  /** A condition that holds for an absent item reports nothing, and the server evaluates it again. */
  #dependsOnItem({ kind, input, address }: Use): boolean {
    if (kind === 'Get' || kind === 'Update' || input.ReturnValues === 'ALL_OLD') return true;
    return (
      Boolean(input.ConditionExpression) &&
      !this.store.evaluate({ [kind]: asWire(input) } as never, { ...address!, item: null })
    );
  }

  /** Checks the waiting calls again soon. It may be called within the engine. */
  review(): void {
    this.#isReviewDue = true;
    if (this.#isReviewing || this.#calls.size === 0) return;
    this.#isReviewing = true;
    hostMicrotask(async () => {
      while (this.#isReviewDue) {
        this.#isReviewDue = false;
        for (const call of this.#calls) {
          await this.#check(call).catch((error) => this.#end(call, error));
          this.#unchecked.delete(call);
        }
      }
      this.#isReviewing = false;
    });
  }

  async #check(call: Call): Promise<void> {
    const { store, knowledge } = this;
    let finding: Finding = 'changed';
    while (finding === 'changed') {
      // An earlier put that waits for blocks may define the item.
      await store.session.whenExecuted();
      if (call.isHidden || this.#isBehind(call) || this.#hide(call)) return;
      const doubtful = this.#doubtful(call.uses.map((use) => ({ ...use, address: knowledge.addressOf(use) })));
      if (doubtful.length === 0) return this.#end(call);
      const before = doubtful.map(({ address }) => knowledge.subscriptionOf(address));
      const found = await Promise.all(doubtful.map((use) => this.#isPresent(use)));
      // The engine rejects the request.
      if (found.includes(undefined)) return this.#end(call);
      if (doubtful.some(({ address }, at) => knowledge.subscriptionOf(address) !== before[at])) continue;
      if (this.#hide(call)) return;
      const unknown = doubtful.filter(({ address }, at) => !knowledge.isKnown(address, found[at]!));
      finding = unknown.find(({ address }) => !knowledge.subscriptionOf(address)) ?? unknown.at(0) ?? 'known';
    }
    if (finding === 'known') return this.#end(call);
    const subscription = knowledge.subscriptionOf(finding.address);
    if (!subscription) return this.#reject(call, 'NotSubscribedException', notSubscribed(finding.table));
    if (!call.round) this.#requestRound(call);
    if (call.round && !call.round.isOver) return;
    const error = call.round?.error;
    const reason =
      subscription.cursor === null
        ? 'the server has denied access'
        : !call.round
          ? 'call sync.now() to load it'
          : error
            ? `${plainError(error).name}: ${plainError(error).message}`
            : 'retry when it is loaded';
    this.#reject(
      call,
      'NotLoadedException',
      `The item may exist, but its partition of ${finding.table} is not loaded: ${reason}`,
    );
  }

  /** Returns whether an installation hides the call's partition. The call then keeps its place here. */
  #hide(call: Call): boolean {
    const { operation, request } = call;
    if (!this.#installation?.covers(operation, request)) return false;
    call.isHidden = this.#installation.holds(operation, request, (error) => {
      call.isHidden = false;
      if (error) this.#end(call, error);
      this.review();
    });
    return call.isHidden;
  }

  /** Undefined if the table or the key is invalid. */
  async #isPresent({ table: TableName, key, address }: Use): Promise<boolean | undefined> {
    try {
      const { Item } = await this.store.db.getItem({
        TableName,
        Key: JSON.parse(JSON.stringify(address?.key ?? asWire(key)), fromBase64),
        ConsistentRead: true,
        ProjectionExpression: OWN_PLACEHOLDER,
        ExpressionAttributeNames: { [OWN_PLACEHOLDER]: Object.keys(address?.key ?? key)[0] || 'key' },
      });
      return Item !== undefined;
    } catch (error) {
      if (REQUEST_ERRORS.includes((error as Error).name)) return undefined;
      throw error;
    }
  }

  #requestRound(call: Call): void {
    const end = (error?: unknown): void => {
      call.round = { isOver: true, error };
      this.review();
    };
    if (this.load()?.then(() => end(), end)) call.round = {};
  }

  /** A round has failed as a whole. The calls do not wait for their own, which would take as long to fail. */
  giveUp(error: unknown): void {
    for (const call of this.#calls) if (call.round) call.round = { isOver: true, error };
    this.review();
  }

  stop(reason: Error): void {
    for (const call of this.#calls) this.#end(call, reason);
  }

  #reject(call: Call, name: string, message: string): void {
    this.#end(call, this.store.session.serviceError(name, 400, message), true);
  }

  #end(call: Call, ...outcome: Parameters<Resume>): void {
    this.#unchecked.delete(call);
    if (this.#calls.delete(call)) call.resume(...outcome);
  }
}
