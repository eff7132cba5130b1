import type { HttpEndpoint } from '../database/client/http.js';
import { type Around, linksOf, worldOf } from '../database/engine/test-hook.js';
import type { JoinedRegions } from '../emulator/regions/joined-regions.js';
import type { RegionNetworkOptions } from '../emulator/regions/region-network.js';
import type { Snowglobe } from './snowglobe.js';

/**
 * The regions that `Snowglobe.openRegions()` opened. Iteration follows the order of opening:
 * `const [europe, america] = await Snowglobe.openRegions([...])`. See docs/reference/emulation.md#global-tables.
 */
export class Regions implements Iterable<Snowglobe> {
  readonly #joined: JoinedRegions<Snowglobe>;

  /** @internal */
  constructor(joined: JoinedRegions<Snowglobe>) {
    this.#joined = joined;
  }

  [Symbol.iterator](): Iterator<Snowglobe> {
    return this.#joined[Symbol.iterator]();
  }

  /**
   * Returns the database of a region.
   *
   * @throws TypeError if there is no such region
   */
  get(region: string): Snowglobe {
    return this.#joined.get(region);
  }

  /** The number of writes that were overwritten by a region that had not seen them (last writer wins). */
  get lostWrites(): number {
    return this.#joined.lostWrites;
  }

  /**
   * Sets the latency between the regions.
   *
   * The metric `ReplicationLatency` reports the resulting lag.
   *
   * @throws TypeError for invalid options
   */
  setNetwork(options: RegionNetworkOptions): void {
    this.#joined.setNetwork(options);
  }

  /**
   * Partitions the network between two groups of regions. Pending writes are replicated after {@link heal}.
   *
   * @throws TypeError if there is no such region
   */
  cut(some: string[], others: string[]): void {
    this.#joined.cut(some, others);
  }

  /** Restores all links. */
  heal(): void {
    this.#joined.heal();
  }

  /**
   * Resolves when all regions have stored each other's writes. A virtual clock advances as needed. It skips regions that are cut off, or
   * whose storage fails or hangs for five seconds.
   */
  replicated(): Promise<void> {
    return this.#joined.replicated();
  }

  /** Handles a web request in the region named in its signature, or else in the first region. */
  fetch(input: Request | string | URL, init?: RequestInit): Promise<Response> {
    return this.#joined.fetch(input, init);
  }

  /** @internal Like {@link fetch}, for requests that a server has parsed. */
  httpEndpoint(): Pick<HttpEndpoint, 'exchange' | 'describe'> {
    return this.#joined.httpEndpoint();
  }

  /** @internal Forks all regions for `snowglobe/testing`. */
  [worldOf](around: Around): Regions {
    const [forks, links] = this.#joined.fork(around);
    return Object.assign(new Regions(forks), { [linksOf]: links });
  }

  /** Closes all regions. */
  close(): Promise<void> {
    return this.#joined.close();
  }

  /** Closes all regions at the end of the scope of `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
