// Several regions in one process, with global tables between them: what the class `Regions` does. It is imported when regions are opened.

import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import { type Clock, idleClock, makeClock } from '../../base/clock.js';
import { answerFetch, type HttpEndpoint, signedRegion } from '../../database/client/http.js';
import { isReadinessCheck, jointReadiness } from '../../database/client/readiness.js';
import type { Session } from '../../database/engine/session.js';
import type { Around, RegionLinks } from '../../database/engine/test-hook.js';
import { type DatabaseOptions, rejectSchema, type Settings, type StorageOption } from '../../database/options/options.js';
import type { LocalDatabase } from '../../database/owner/local-database.js';
import type { EncryptedStorage } from '../../database/storage/encryption/encrypted-storage.js';
import { JointClock } from './joint-clock.js';
import { RegionNetwork, type RegionNetworkOptions } from './region-network.js';
import { Replication } from './replication.js';
import { shareKey } from './shared-key.js';

interface Closable {
  close(): Promise<void>;
}

/** The functions that open stored databases. */
export interface Opener {
  settingsOf(options: DatabaseOptions | undefined): Settings;
  openAlone(settings: Settings): Promise<LocalDatabase>;
  openTogether(settings: Settings, names: readonly string[], open: (storage: StorageOption) => Promise<void>): Promise<void>;
}

/** A region, with what reaches its engine. */
export interface Member<Database> {
  readonly name: string;
  readonly database: Database;
  readonly session: Session;
  readonly endpoint: HttpEndpoint;
  /** Forks it for `snowglobe/testing`. */
  fork(around: Around, clock: Clock): Member<Database>;
}

/**
 * Opens a database for each region. `join` makes its class.
 *
 * @throws TypeError for wrong options
 */
export async function openRegions<Database extends Closable>(
  regions: readonly string[],
  options: DatabaseOptions,
  { settingsOf, openAlone, openTogether }: Opener,
  join: (local: LocalDatabase, settings: Settings, clock: Clock) => Member<Database>,
): Promise<JoinedRegions<Database>> {
  const isList = Array.isArray(regions) && regions.length > 0 && regions.every((name) => typeof name === 'string');
  const areDifferent = isList && new Set(regions).size === regions.length;
  expect(areDifferent, 'regions', regions, "an array of distinct region names, such as ['eu-west-1', 'us-east-1']");
  if (options?.archive !== undefined) throw new TypeError('Snowglobe.openRegions() does not support the option archive');
  const given = settingsOf(options);
  if (given.followers) throw new TypeError('Snowglobe.openRegions() does not support followers');
  rejectSchema(given, 'Snowglobe.openRegions()', 'call createFrom() on a region');
  const clock = new JointClock(makeClock(given.clock, 0), given.clock !== 'real' && typeof given.clock !== 'function');
  const members: Member<Database>[] = [];
  const encrypted: EncryptedStorage[] = [];
  const names = regions.map((region) => `${given.name}@${region}`);
  const openAll = async (storage: StorageOption): Promise<void> => {
    for (const [index, name] of regions.entries()) {
      // No two regions draw the same ids.
      const seed = (given.seed + index) % Number.MAX_SAFE_INTEGER;
      const own = settingsOf({ ...options, storage, seed, region: name, name: names[index]! });
      const settings = { ...own, isSeeded: given.isSeeded };
      // Replication reads rows synchronously.
      const local = await openAlone({ ...settings, cacheBytes: Number.POSITIVE_INFINITY, needsAllBlocks: true });
      clock.goOn(local.engine.now());
      members.push(join(local, settings, clock.member()));
      if (local.encryption !== undefined) encrypted.push(local.encryption);
    }
    if (given.encryptionKey !== undefined) await shareKey(encrypted, given.encryptionKey);
  };
  try {
    await openTogether(given, names, openAll);
  } catch (error) {
    await Promise.all(members.map(({ database }) => database.close()));
    throw error;
  }
  const network = new RegionNetwork(clock, given.seed);
  const replication = new Replication(members, clock, network);
  await replication.coordinated();
  return new JoinedRegions(members, network, replication);
}

export class JoinedRegions<Database extends Closable> implements Iterable<Database> {
  readonly #members: readonly Member<Database>[];
  readonly #network: RegionNetwork;
  readonly #replication: Replication;

  constructor(members: readonly Member<Database>[], network: RegionNetwork, replication: Replication) {
    this.#members = members;
    this.#network = network;
    this.#replication = replication;
  }

  [Symbol.iterator](): Iterator<Database> {
    return this.#members.map(({ database }) => database)[Symbol.iterator]();
  }

  get(region: string): Database {
    return this.#member(region).database;
  }

  get lostWrites(): number {
    return this.#replication.lostWrites;
  }

  setNetwork(options: RegionNetworkOptions): void {
    expect(isRecord(options), 'The network', options, 'an object such as { latencyMs: [60, 90] }');
    rejectUnknown('region network option', options, ['latencyMs']);
    const { latencyMs = [0, 0] } = options;
    const areTwo = Array.isArray(latencyMs) && latencyMs.length === 2 && latencyMs.every(Number.isFinite);
    const isRange = areTwo && latencyMs[0] >= 0 && latencyMs[1] >= latencyMs[0];
    expect(isRange, 'latencyMs', latencyMs, '[min, max] in milliseconds');
    this.#network.setLatency(latencyMs);
  }

  cut(some: string[], others: string[]): void {
    for (const names of [some, others]) {
      expect(Array.isArray(names), 'A side of cut()', names, "an array of regions, such as ['eu-west-1']");
    }
    for (const one of some.map((name) => this.#member(name))) {
      for (const other of others.map((name) => this.#member(name))) {
        this.#network.cut(one.name, other.name);
        this.#network.cut(other.name, one.name);
      }
    }
  }

  heal(): void {
    this.#network.heal();
    this.#replication.wake();
  }

  replicated(): Promise<void> {
    return this.#replication.replicated();
  }

  async fetch(input: Request | string | URL, init?: RequestInit): Promise<Response> {
    const request = new Request(input, init);
    return answerFetch(this.httpEndpoint(), request);
  }

  httpEndpoint(): Pick<HttpEndpoint, 'exchange' | 'describe'> {
    return {
      exchange: (request, signal) =>
        isReadinessCheck(request)
          ? jointReadiness(this.#members.map(({ endpoint }) => endpoint.exchange(request)))
          : this.#signed(request.headers['authorization']).endpoint.exchange(request, signal),
      describe: () => this.#members[0]!.endpoint.describe(),
    };
  }

  /** The region that a signature names, or else the first. */
  #signed(authorization: string | null | undefined): Member<Database> {
    const signed = signedRegion(authorization);
    return this.#members.find(({ name }) => name === signed) ?? this.#members[0]!;
  }

  /** Forks all regions for `snowglobe/testing`, on one virtual clock. Writes that have not been replicated yet never are in the forks. */
  fork(around: Around): [forks: JoinedRegions<Database>, links: RegionLinks] {
    const now = Math.max(
      ...this.#members.flatMap(({ session }) => [session.clock.now(), session.use((engine) => engine.now())]),
    );
    const shared = idleClock(now);
    const clock = new JointClock(shared, true);
    const members = this.#members.map((member) => member.fork(around, clock.member()));
    const network = new RegionNetwork(clock, 1);
    const replication = new Replication(members, clock, network);
    replication.wake();
    replication.flush();
    const links: RegionLinks = {
      regions: members.map(({ name }) => name),
      clock: shared,
      flush: () => {
        network.deliverDue();
        replication.flush();
      },
      hold: (from, to, ms) => network.hold(from, to, ms),
    };
    return [new JoinedRegions(members, network, replication), links];
  }

  async close(): Promise<void> {
    await Promise.all(this.#members.map(({ database }) => database.close()));
  }

  #member(region: string): Member<Database> {
    const member = this.#members.find(({ name }) => name === region);
    if (member !== undefined) return member;
    throw new TypeError(`Unknown region ${String(region)}; available: ${this.#members.map(({ name }) => name).join(', ')}`);
  }
}
