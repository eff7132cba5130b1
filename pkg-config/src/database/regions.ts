import type { HttpEndpoint } from '../client/http.js';
import type { JoinedRegions } from '../regions/joined-regions.js';
import type { RegionNetworkOptions } from '../regions/region-network.js';
import type { Snowglobe } from './snowglobe.js';

/** Regions that `Snowglobe.openRegions()` has opened. They are also a list: `const [europe, america] = await Snowglobe.openRegions([...])`. */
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

  /** How many writes were lost because a later one in another region has won, which was made without knowing of them. */
  get lostWrites(): number {
    return this.#joined.lostWrites;
  }

  /**
   * Changes the network between the regions.
   *
   * @throws TypeError for wrong options
   */
  setNetwork(options: RegionNetworkOptions): void {
    this.#joined.setNetwork(options);
  }

  /**
   * Cuts the ways between some regions and others. What is written meanwhile arrives when they are whole again.
   *
   * @throws TypeError if there is no such region
   */
  cut(some: string[], others: string[]): void {
    this.#joined.cut(some, others);
  }

  /** Makes all ways whole again. */
  heal(): void {
    this.#joined.heal();
  }

  /** Resolves when all regions have what the others have written, but for those that are cut off. A virtual clock moves as far as that takes. */
  replicated(): Promise<void> {
    return this.#joined.replicated();
  }

  /** Answers a web request in the region that its signature names; in the first one if there is none of that name. */
  fetch(input: Request | string | URL, init?: RequestInit): Promise<Response> {
    return this.#joined.fetch(input, init);
  }

  /** @internal What `snowglobe serve` needs of them. */
  httpEndpoint(): Pick<HttpEndpoint, 'exchange' | 'describe'> {
    return this.#joined.httpEndpoint();
  }

  /** Closes all regions. */
  close(): Promise<void> {
    return this.#joined.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
