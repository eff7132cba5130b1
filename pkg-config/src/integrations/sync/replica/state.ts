// A replica's stored state, as a map of JSON values in insertion order. The engine keeps each entry as a line in a numbered slot.
import { byteLength } from '../protocol.js';

interface Entry {
  readonly slot: number;
  readonly ordinal: number;
  readonly bytes: number;
}

type Line = [ordinal: number, key: string, value: unknown];

export class StoredState {
  bytes = 0;
  readonly #entries = new Map<string, Entry>();
  readonly #freeSlots: number[] = [];
  #lastOrdinal = 0;
  #changes = '';

  /** Returns the entries of the engine's text, oldest first. */
  load(text: string): Line[] {
    const lines: Line[] = [];
    for (const [slot, json] of text.split('\n').slice(0, -1).entries()) {
      if (json === '') this.#freeSlots.push(slot);
      else {
        const line: Line = JSON.parse(json);
        this.#add(line[1], slot, line[0], json);
        lines.push(line);
      }
    }
    return lines.sort(([a], [b]) => a - b);
  }

  #add(key: string, slot: number, ordinal: number, json: string): void {
    const bytes = byteLength(json);
    this.#entries.set(key, { slot, ordinal, bytes });
    this.#lastOrdinal = Math.max(this.#lastOrdinal, ordinal);
    this.bytes += bytes;
  }

  set(key: string, value: unknown): void {
    const old = this.#entries.get(key);
    const slot = old?.slot ?? this.#freeSlots.pop() ?? this.#entries.size;
    const ordinal = old?.ordinal ?? this.#lastOrdinal + 1;
    const json = JSON.stringify([ordinal, key, value]);
    this.bytes -= old?.bytes ?? 0;
    this.#add(key, slot, ordinal, json);
    this.#changes += `${slot}${json}\n`;
  }

  delete(key: string): void {
    const old = this.#entries.get(key);
    if (old === undefined) return;
    this.#entries.delete(key);
    this.#freeSlots.push(old.slot);
    this.bytes -= old.bytes;
    this.#changes += `${old.slot}\n`;
  }

  bytesOf(key: string): number {
    return this.#entries.get(key)!.bytes;
  }

  /** The changes since the last call, as src/sync/state.rs reads them. */
  takeChanges(): string {
    const changes = this.#changes;
    this.#changes = '';
    return changes;
  }
}

/** The entries whose keys start with one letter. It must be changed only within a commit. */
export class Section<Value> extends Map<string, Value> {
  constructor(
    private readonly state: StoredState,
    private readonly letter: string,
    lines: readonly Line[],
  ) {
    super();
    for (const [, key, value] of lines) if (key[0] === letter) super.set(key.slice(1), value as Value);
  }

  override set(key: string, value: Value): this {
    this.state.set(this.letter + key, value);
    return super.set(key, value);
  }

  override delete(key: string): boolean {
    this.state.delete(this.letter + key);
    return super.delete(key);
  }

  bytesOf(key: string): number {
    return this.state.bytesOf(this.letter + key);
  }
}
