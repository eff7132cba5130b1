// A database in the tabs of a site. Whoever holds its Web Lock owns it: has it open, and answers the others. When the owner is closed or
// crashes, the next one in the queue gets the lock. An owner that says nothing for some seconds is frozen, and loses the lock. A page that
// enters the back/forward cache leaves, and joins again when it is restored.

import { clearHostTimeout, hostTimeout } from '../base/host-timers.js';
import { isPage, onPageLeft, onPageRestored } from '../base/page-lifecycle.js';
import { StorageError } from '../base/storage-error.js';
import type { Keeper, Keys } from '../database/open-persistent.js';
import type { StorageEvent } from '../persistence/storage-events.js';
import { RemoteDatabase, type Welcome } from '../remote/client.js';
import type { LocalEngine } from '../remote/moving-engine.js';
import { type GuestMessage, type OwnerMessage, PROTOCOL, type SharedOptions } from '../remote/protocol.js';
import { DatabaseServer, type Served } from '../remote/server.js';
import { SharedDatabase } from '../remote/shared-database.js';
import { Line, type Port } from '../remote/transport.js';
import type { EncryptedStorage, OwnKey } from '../storage/encryption/encrypted-storage.js';
import { IndexedDbStorage } from '../storage/indexeddb.js';
import { storeName } from '../storage/indexeddb-connection.js';
import type { Ownership } from '../storage/ownership.js';
import { type HeldLock, holdLock, hostLocks, isHeld } from '../storage/web-lock.js';
import { differing } from './options.js';

/** A database that has been opened in this tab. */
export interface LocalDatabase extends LocalEngine {
  readonly keeper: Keeper;
  /** Set if the database is encrypted. */
  readonly encryption?: EncryptedStorage;
}

/** A database that has been opened in IndexedDB. */
export interface OwnedDatabase extends LocalDatabase {
  readonly ownership: Ownership;
  readonly lock: HeldLock | undefined;
}

/** Opens the stored database here. */
export type OpenHere = (lock: HeldLock | undefined, tell: (event: StorageEvent) => void) => Promise<OwnedDatabase>;

/** An owner that is needed is looked after once a second. */
const LOOK_MS = 1_000;
/** So many looks in a row find nothing heard of it: then it is frozen. */
const LOOKS_MAX = 5;
/** Where there are no locks, an owner has so much time to answer a tab that is opened. */
const ANSWER_MS = 300;

/** The channel of all tabs: who wants to know the owner, and who has become it. */
type Call =
  | Extract<GuestMessage, { kind: 'who' }>
  | { readonly kind: 'here' }
  /** The database gets another key: whoever takes over needs it. */
  | { readonly kind: 'key'; readonly key: OwnKey };

/** What could not be opened is tried again after this time. */
const REOPEN_MS = 5_000;

/** One period in which this tab is the owner. */
interface Tenure {
  lock: HeldLock | undefined;
  /** Undefined while the database is being opened. */
  local?: OwnedDatabase;
  /** True once another tab has taken over, or may have. */
  isOver: boolean;
}

export class Tab extends SharedDatabase {
  readonly #database: string;
  /** The name of its lock and of its channel. */
  readonly #name: string;
  readonly #openHere: OpenHere;
  readonly #keys: Keys;
  readonly #locks = hostLocks();
  /** This tab's place in the queue for the lock. */
  #place = new AbortController();
  /** Whether the lock has come to this tab; settled when it has left the queue. */
  #turn: Promise<boolean> = Promise.resolve(false);
  /** Held as long as this tab uses the database: others see by it that this tab is there, and that it answers as an owner. */
  #life: HeldLock | undefined;
  readonly #everybody: Line<Call, Call>;
  readonly #channels: BroadcastChannel[] = [];
  readonly #guests = new Map<number, DatabaseServer>();
  /** The name of this tab as the owner. */
  #owner = 0;
  /** Set from the moment at which this tab has the lock, until it has closed the storage again. */
  #tenure: Tenure | undefined;
  #isClosed = false;
  /** True while the page is in the back/forward cache, or about to enter it. */
  #isHidden = false;
  /** Changes when this tab leaves or rejoins. A lock that was requested before may have been dropped by the browser. */
  #visit = 0;
  #ignoreLeaving: () => void = () => {};
  readonly #ignoreRestoring = onPageRestored(() => this.#rejoin());
  /** Whether an owner was heard since this tab last asked who it is. */
  #hasHeardOwner = false;
  #look: ReturnType<typeof hostTimeout> | undefined;
  #silentLooks = 0;
  /** Settles when the database can be used here for the first time. */
  #opening: { resolve(): void; reject(error: unknown): void } | undefined;

  private constructor(database: string, options: SharedOptions, openHere: OpenHere, keys: Keys) {
    super(options);
    this.#keys = keys;
    this.#database = database;
    this.#name = storeName(database);
    this.#openHere = openHere;
    this.#everybody = new Line<Call, Call>(this.#channel(this.#name), (message) => this.#hear(message));
    this.remote.listen(this.#channel(`${this.#name}:${this.remote.id}`));
    this.remote.onHeard = () => {
      this.#silentLooks = 0;
      this.#hasHeardOwner = true;
    };
    this.remote.onWelcome = (welcome) => this.#join(welcome);
    if (this.#locks === undefined) this.remote.onLeave = () => this.#ownSoon();
    this.#watchLeaving();
  }

  /**
   * Opens the database here, or joins the tab that has it open.
   *
   * @throws StorageError if it cannot be read, or is open in a tab that cannot share it; TypeError if that one has opened it with other options
   */
  static async open(database: string, options: SharedOptions, openHere: OpenHere, keys: Keys): Promise<Tab> {
    const tab = new Tab(database, options, openHere, keys);
    try {
      await new Promise<void>((resolve, reject) => {
        tab.#opening = { resolve, reject };
        void tab.#enter();
      });
    } catch (error) {
      await tab.close();
      throw error;
    }
    return tab;
  }

  /** Puts a new database into the storage, which `store` locks for that. */
  static async around(
    database: string,
    options: SharedOptions,
    store: (tell: (event: StorageEvent) => void) => Promise<OwnedDatabase>,
    openHere: OpenHere,
    keys: Keys,
  ): Promise<Tab> {
    const tab = new Tab(database, options, openHere, keys);
    // Others that open the database meanwhile are told to wait.
    const tenure = tab.#beginTenure(undefined);
    try {
      await tab.#live();
      const local = await store((event) => tab.#tell(tenure, event));
      tenure.lock = local.lock;
      void local.lock?.lost.then(() => tab.#resign(tenure));
      tab.#own(tenure, local);
      return tab;
    } catch (error) {
      await tab.close();
      throw error;
    }
  }

  /** Answers the other tabs from now on, whenever this one is the owner. */
  override serve(served: Omit<Served, 'options' | 'isStored'>): void {
    super.serve(served);
    if (this.#isOwner) this.#everybody.say({ kind: 'here' });
  }

  get #isOwner(): boolean {
    return this.#tenure?.isOver === false && !this.#isHidden;
  }

  /** Whether this tab looks for an owner, or has one. */
  get #isGuest(): boolean {
    return this.#tenure === undefined && !this.#isHidden && !this.#isClosed;
  }

  /** Changes the key of the database. */
  override async changeKey(key: OwnKey): Promise<void> {
    const former = this.#keys.encryptionKey;
    if (this.here?.encryption === undefined || former === undefined) {
      // The owner tells everybody.
      await super.changeKey(key);
      return;
    }
    // Others know it before it is needed: this tab may be gone a moment later.
    this.#everybody.say({ kind: 'key', key });
    try {
      await super.changeKey(key);
    } catch (error) {
      this.#everybody.say({ kind: 'key', key: former });
      throw error;
    }
    this.#learnKey(key);
  }

  #learnKey(key: OwnKey): void {
    this.#keys.formerKey = this.#keys.encryptionKey;
    this.#keys.encryptionKey = key;
  }

  #channel(name: string): Port {
    const channel = new BroadcastChannel(name);
    this.#channels.push(channel);
    return channel;
  }

  /** Queues for the lock, and asks who has it. */
  async #enter(): Promise<void> {
    this.#place.abort();
    if (!this.#isGuest) return;
    const place = new AbortController();
    this.#place = place;
    await this.#live().catch((error) => this.#opening?.reject(error));
    if (place.signal.aborted) return;
    this.#everybody.say(this.#introduction());
    this.#lookAfter();
    if (this.#locks === undefined) this.#ownSoon();
    else this.#turn = this.#take(holdLock(this.#locks, this.#name, { signal: place.signal }), place.signal);
  }

  /** Without locks, whoever hears of no owner is the next one. */
  #ownSoon(): void {
    this.#hasHeardOwner = this.#hasHeardOwner && this.remote.hasOwner;
    hostTimeout(() => {
      if (this.#isGuest && !this.#hasHeardOwner) void this.#openAs(undefined);
    }, ANSWER_MS);
  }

  #leaveGuests(): void {
    for (const guest of [...this.#guests.values()]) guest.leave();
  }

  #introduction(): Call {
    return RemoteDatabase.introduction(this.remote.id) as Call;
  }

  /** Opens the database once the lock is there; false if it does not come. */
  async #take(request: Promise<HeldLock>, signal?: AbortSignal): Promise<boolean> {
    const visit = this.#visit;
    try {
      const lock = await request;
      if (this.#isGuest && visit === this.#visit) void this.#openAs(lock);
      else lock.release();
      return true;
    } catch (error) {
      if (!signal?.aborted) this.#opening?.reject(error);
      return false;
    }
  }

  #beginTenure(lock: HeldLock | undefined): Tenure {
    const tenure: Tenure = { lock, isOver: false };
    this.#tenure = tenure;
    this.remote.pause();
    void lock?.lost.then(() => this.#resign(tenure));
    return tenure;
  }

  #endTenure(): void {
    this.#tenure?.lock?.release();
    this.#tenure = undefined;
    this.remote.resume();
  }

  async #openAs(lock: HeldLock | undefined): Promise<void> {
    const tenure = this.#beginTenure(lock);
    // Nobody else needs to take the database over now.
    this.#everybody.say({ kind: 'here' });
    try {
      const local = await this.#openHere(lock, (event) => this.#tell(tenure, event));
      if (!this.#isClosed && !tenure.isOver) {
        this.#own(tenure, local);
        return;
      }
      await local.keeper.close().finally(() => local.engine.free());
    } catch (error) {
      if (!tenure.isOver && (error as Partial<StorageError>).reason !== 'taken') {
        this.#endTenure();
        if (this.#opening !== undefined) this.#opening.reject(error);
        else if (!this.#isClosed) this.#postpone(error as Error);
        return;
      }
    }
    this.#endTenure();
    void this.#enter();
  }

  /** Leaves the database to others, because it cannot be opened here. If nobody opens it, calls fail until somebody can. */
  #postpone({ message }: Error): void {
    clearHostTimeout(this.#look);
    hostTimeout(() => {
      if (!this.#isGuest) return;
      if (!this.remote.hasOwner) this.remote.refuse(`The database cannot be opened after its tab was closed: ${message}`);
      void this.#enter();
    }, REOPEN_MS);
  }

  async #live(): Promise<void> {
    if (this.#locks === undefined || this.#life !== undefined) return;
    const visit = this.#visit;
    // An owner gets this lock while this tab is away, and may be frozen with it.
    const life = await holdLock(this.#locks, lifeLock(this.#name, this.remote.id), { steal: true });
    if (visit === this.#visit && !this.#isClosed) this.#life = life;
    else life.release();
  }

  #own(tenure: Tenure, local: OwnedDatabase): void {
    tenure.local = local;
    local.ownership.onLost = () => void this.#resign(tenure);
    // After the keeper's listener, which stores the last changes.
    this.#watchLeaving();
    this.keeper.moveHere(local);
    const { owner, calls, questions } = this.remote.takeOver();
    this.#owner = owner;
    const clock = this.served?.session.clock;
    // A virtual one has stood still here, while it moved at the owner.
    if (isVirtual(this.options['clock'])) clock?.advanceTo(local.engine.now());
    this.engine.moveHere(local, calls, clock?.now() ?? local.engine.now());
    for (const { question, key, command, resolve, reject } of questions) {
      if (question === 'snapshot') this.served!.snapshot().then(resolve, reject);
      else if (question === 'position') this.served!.position(command!).then(resolve, reject);
      else if (question === 'changeKey') this.changeKey(key!).then(() => resolve(undefined), reject);
      else this.keeper.save().then(() => resolve(undefined), reject);
    }
    if (this.served !== undefined) this.#everybody.say({ kind: 'here' });
    this.#lookAfter();
    this.#settle();
    this.pass();
    if (tenure.isOver) void this.#resign(tenure);
  }

  #settle(): void {
    this.#opening?.resolve();
    this.#opening = undefined;
  }

  #tell(tenure: Tenure, event: StorageEvent): void {
    if (event.reason === 'taken') void this.#resign(tenure);
    else if (!tenure.isOver) this.events.tell(event);
  }

  /** Gives up the database, and goes on as a guest. One that is being opened is given up when that ends. */
  async #resign(tenure: Tenure): Promise<void> {
    tenure.isOver = true;
    const { local } = tenure;
    if (local === undefined || local.keeper !== this.keeper.here || this.#isClosed || this.served?.session.hasFailed) return;
    this.#leaveGuests();
    const settleCalls = this.engine.moveAway();
    const closing = this.keeper.moveAway();
    this.pass();
    const loss = await closing;
    local.engine.free();
    settleCalls();
    if (loss !== undefined) {
      this.events.tell({ state: 'failing', reason: loss.reason, error: loss });
      this.events.tell({ state: 'saved' });
    }
    this.#endTenure();
    void this.#enter();
    this.pass();
  }

  #watchLeaving(): void {
    this.#ignoreLeaving();
    this.#ignoreLeaving = onPageLeft((isCached) => {
      // The locks of a page that ends say it to the others.
      if (isCached || this.#locks === undefined) this.#hide();
    });
  }

  /** The page is left. Its own `pagehide` handlers may still write, so it keeps the engine or its owner until it is restored. */
  #hide(): void {
    const locks = [this.#tenure?.lock, this.#life];
    const release = (): void => {
      for (const lock of locks) lock?.release();
    };
    // Another tab would act on the locks before those writes arrive. The browser releases them if the timer never fires, or discards the page.
    if (this.#guests.size > 0 || this.remote.hasOwner) hostTimeout(release, 0);
    else release();
    this.#isHidden = true;
    this.#visit += 1;
    this.#life = undefined;
    this.#place.abort();
    this.#leaveGuests();
    if (this.#locks === undefined) this.remote.leave();
  }

  /** Assumes nothing of what it knew: the browser may have released this tab's locks, and dropped messages for it. */
  #rejoin(): void {
    this.#isHidden = false;
    this.#visit += 1;
    this.#life?.release();
    this.#life = undefined;
    this.#silentLooks = 0;
    this.remote.forget();
    if (this.#tenure !== undefined) void this.#resign(this.#tenure);
    else void this.#enter();
  }

  /** A worker gets no event when its page enters the back/forward cache, and WebKit releases its locks without telling it. */
  async #rejoinIfDropped(): Promise<void> {
    const life = this.#life;
    if (life === undefined || (await isHeld(this.#locks!, lifeLock(this.#name, this.remote.id)))) return;
    if (life === this.#life && !this.#isClosed) this.#rejoin();
  }

  #hear(message: Call): void {
    if (message.kind === 'who') {
      if (this.#isOwner) this.#meet(message);
    } else if (message.kind === 'key') {
      this.#learnKey(message.key);
    } else if (this.#isGuest) this.#everybody.say(this.#introduction());
    // Two owners: the fence knows which one is the later.
    else this.#tenure?.local?.ownership.confirm().catch(() => {});
  }

  #meet({ from, protocol }: Extract<Call, { kind: 'who' }>): void {
    const known = this.#guests.get(from);
    if (known !== undefined) {
      known.welcome();
      return;
    }
    const channel = new BroadcastChannel(`${this.#name}:${from}`);
    if (this.served === undefined || this.engine.here === undefined) {
      new Line<OwnerMessage, GuestMessage>(channel, () => {}).say({ kind: 'opening' });
      // A channel that is closed at once may lose what was said.
      hostTimeout(() => channel.close(), LOOK_MS);
      return;
    }
    const watch = new AbortController();
    const guest = new DatabaseServer(this.served, this.#owner, channel, () => {
      this.#guests.delete(from);
      hostTimeout(() => channel.close(), LOOK_MS);
      watch.abort();
    });
    this.#guests.set(from, guest);
    guest.welcome();
    void this.#endWith(guest, from, watch.signal);
    // A later release wants the database. This page has to be loaded again to understand it.
    if (protocol > PROTOCOL) void this.#resign(this.#tenure!);
  }

  /** Ends what a tab was given when that is gone: most are closed without a word. */
  async #endWith(guest: DatabaseServer, from: number, signal: AbortSignal): Promise<void> {
    if (this.#locks === undefined) return;
    const lock = await holdLock(this.#locks, lifeLock(this.#name, from), { signal }).catch(() => undefined);
    lock?.release();
    // It may be back already, and then has to introduce itself again.
    if (lock !== undefined) guest.leave();
  }

  /** The owner has answered. */
  #join({ options, protocol }: Welcome): void {
    // An earlier release hands the database over to this one.
    if (protocol < PROTOCOL) return;
    if (protocol > PROTOCOL) {
      const reason = 'A later release of this page has the database open. Reload this page to use it';
      if (this.#opening !== undefined) this.#opening.reject(new StorageError('newer', reason));
      else this.remote.refuse(reason);
      return;
    }
    if (this.#opening !== undefined && options['encryptionKey'] !== undefined && this.options['encryptionKey'] === undefined) {
      this.#opening.reject(new StorageError('key', 'the database is encrypted: open it with its encryptionKey'));
      return;
    }
    const difference = differing(this.options, options);
    if (difference !== undefined && this.#opening !== undefined) {
      this.#opening.reject(new TypeError(difference));
      return;
    }
    this.engine.introduce();
    this.pass();
    this.#settle();
  }

  /** Looks every second whether an owner that is needed can still be heard. */
  #lookAfter(): void {
    clearHostTimeout(this.#look);
    this.#look = hostTimeout(() => {
      if (this.#isClosed) return;
      if (!isPage()) this.#rejoinIfDropped().catch(() => {});
      if (this.#isGuest || !isPage()) this.#lookAfter();
      if (!this.#isGuest) return;
      const isNeeded = this.#opening !== undefined || this.remote.isWaiting;
      this.#silentLooks = isNeeded ? this.#silentLooks + 1 : 0;
      if (isNeeded || !this.remote.hasOwner) this.#everybody.say(this.#introduction());
      if (this.#silentLooks > LOOKS_MAX) this.#replaceSoon();
    }, LOOK_MS);
  }

  /** Other tabs have noticed it at the same moment. The first one to act tells the others. */
  #replaceSoon(): void {
    hostTimeout(() => {
      if (this.#silentLooks <= LOOKS_MAX || !this.#isGuest) return;
      this.#silentLooks = 0;
      this.#replace().catch((error) => this.#opening?.reject(error));
    }, Math.random() * LOOK_MS);
  }

  /** Takes the database from an owner that is silent. */
  async #replace(): Promise<void> {
    if (this.#locks === undefined) {
      void this.#openAs(undefined);
      return;
    }
    const place = this.#place;
    const { held = [] } = await this.#locks.query();
    const owner = held.find(({ name }) => name === this.#name);
    if (owner !== undefined && !held.some((lock) => lock.clientId === owner.clientId && isLife(this.#name, lock.name))) {
      this.#opening?.reject(
        new StorageError('busy', 'the database is open in another tab, with an earlier release of this page: reload that tab'),
      );
      return;
    }
    // An owner that the fence cannot stop would acknowledge writes that are lost, so this tab waits for it. A failing storage shows at the opening.
    const canDisplace = await IndexedDbStorage.canDisplaceOwner(this.#database).catch(() => true);
    const isCurrent = (): boolean => this.#isGuest && place === this.#place;
    if (!canDisplace || !isCurrent() || place.signal.aborted) return;
    place.abort();
    // If its turn has come meanwhile, it would rob itself.
    if ((await this.#turn) || !isCurrent()) return;
    this.#turn = this.#take(holdLock(this.#locks, this.#name, { steal: true }));
  }

  protected async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearHostTimeout(this.#look);
    this.#place.abort();
    try {
      await this.keeper.closeHere();
    } finally {
      this.#life?.release();
      this.#leaveGuests();
      this.#ignoreLeaving();
      this.#ignoreRestoring();
      this.remote.end();
      this.#everybody.end();
      for (const channel of this.#channels) (channel as BroadcastChannel).close();
    }
  }
}

const isVirtual = (clock: unknown): boolean => clock === 'virtual' || typeof clock === 'object';

/** The lock that a tab holds as long as it uses a database. Tabs with earlier releases, which do not answer others, have none. */
const lifeLock = (name: string, id: number): string => `${name} in tab ${id}`;

const isLife = (name: string, lock = ''): boolean => lock.startsWith(`${name} in tab `);
