// The stored positions of named subscriptions. The engine keeps them (`src/persistence/subscriptions.rs`), in whichever tab or worker owns
// the database.

import type { Backend } from '../engine/backend.js';
import type { Engine } from '../engine/engine.js';

/** A command on a named subscription: see `src/js/subscriptions.rs`. */
export interface PositionCommand {
  readonly action: 'open' | 'advance' | 'remove' | 'list';
  /** The table's name, or the ARN of a Kinesis data stream. */
  readonly source: string;
  readonly name?: string;
  /** Pairs of a shard's id and a place in it. */
  readonly places?: readonly (readonly [string, string])[];
}

/** The stored position of one subscription. */
export interface Position {
  /** Registers the subscription at `start` if it is new. Resolves with an iterator for each shard in which it has a position. */
  open(start: ReadonlyMap<string, string | undefined>): Promise<Map<string, string>>;
  /** Notes that a shard's records up to this one were handled. */
  advance(shard: string, sequenceNumber: string): Promise<unknown>;
}

export class Positions {
  #isClosed = false;

  constructor(private readonly backend: Backend) {}

  /** Runs a command. On a local database it takes effect synchronously, and is stored no later than the next write. */
  async run(command: PositionCommand): Promise<string[]> {
    const { backend } = this;
    const { action, source, name = '', places = [] } = command;
    const [shards, others] = [Array.from(places, ([shard]) => shard), Array.from(places, ([, place]) => place)];
    // The command may come from another thread, and the module's generated code does not check its arguments.
    const isValid = [action, source, name, ...shards, ...others].every((field) => typeof field === 'string');
    if (!isValid) throw new TypeError('Malformed command on a named subscription');
    const run = (engine: Engine): string[] => engine.subscriptions(action, source, name, shards, others);
    // A handler may return while the database is closing.
    const isLate = action === 'advance' && !backend.isOpen;
    if (isLate && (this.#isClosed || backend.hasFailed)) return [];
    if (!isLate) backend.check();
    return backend.control('database.position', [command], (session) => (isLate ? run(session.engine) : session.change(run)));
  }

  /** The same, and resolves once its effect is stored. */
  async runStored(command: PositionCommand): Promise<string[]> {
    const result = await this.run(command);
    await this.backend.flush(true);
    return result;
  }

  /** Runs the command of a remote client. It is stored first, so that the client resends it if this owner ends before that. */
  async runForClient(command: PositionCommand): Promise<string[]> {
    if (command.action === 'remove') return this.runStored(command);
    const result = await this.run(command);
    if (command.action === 'list') return result;
    await this.backend.flush(true).catch((error) => {
      // A failing storage must not end the subscription. The position is stored when the storage recovers.
      if (!this.backend.isOpen) throw error;
    });
    return result;
  }

  of(source: string, name: string): Position {
    return {
      open: async (start) => {
        const places = [...start].map(([shard, iterator = '']) => [shard, iterator] as const);
        const flat = await this.run({ action: 'open', source, name, places });
        return new Map(flat.flatMap((shard, at) => (at % 2 === 0 ? [[shard, flat[at + 1]!] as const] : [])));
      },
      advance: (shard, sequenceNumber) => this.run({ action: 'advance', source, name, places: [[shard, sequenceNumber]] }),
    };
  }

  /** To be called before the last changes are stored. Batches that end later are delivered again. */
  close(): void {
    this.#isClosed = true;
  }
}
