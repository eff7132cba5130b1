// The named forks of a server, and the limit on their number.
import { expect } from '../../../base/checks.js';
import type { ServedForks } from '../../server/forks.js';
import { ControlError } from '../../server/methods.js';
import { Fork, type ForkOptions } from './fork.js';

export interface ForksOptions extends ForkOptions {
  readonly max: number;
  /** At the limit, a fork that has been unused for this long is freed: its client has presumably died. Default: ten minutes. */
  readonly staleMs?: number;
}

export class Forks implements ServedForks {
  /** The least recently used comes first. */
  readonly #forks = new Map<string, { readonly fork: Fork; readonly usedAt: number }>();
  readonly #options: ForksOptions;
  #isClosed = false;

  constructor(options: ForksOptions) {
    this.#options = options;
  }

  get(name: string): Fork {
    if (this.#isClosed) throw new ControlError(503, 'The server is shutting down');
    const fork = this.#forks.get(name)?.fork ?? this.#create();
    this.#forks.delete(name);
    this.#forks.set(name, { fork, usedAt: performance.now() });
    return fork;
  }

  async reset(name: string, source: unknown): Promise<void> {
    if (source === undefined) return this.get(name).reset();
    const exists = typeof source === 'string' && this.#forks.has(source);
    expect(exists, 'The argument of reset', source, 'the name of an existing fork');
    const from = this.get(source as string);
    const fork = this.get(name);
    return fork.reset(await from.copy());
  }

  async free(name: string): Promise<void> {
    const entry = this.#forks.get(name);
    this.#forks.delete(name);
    await entry?.fork.close();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#forks.keys()].map((name) => this.free(name)));
  }

  #create(): Fork {
    const { max, staleMs = 600_000 } = this.#options;
    const [oldest] = this.#forks;
    if (oldest !== undefined && this.#forks.size >= max) {
      const [name, { usedAt }] = oldest;
      if (performance.now() - usedAt < staleMs) {
        const advice = 'Free one with POST /_snowglobe/db/NAME/close, or raise --max-forks';
        throw new ControlError(429, `The limit of ${max} forks is reached. ${advice}`);
      }
      void this.free(name);
    }
    return new Fork(this.#options);
  }
}
