// What a person can do by name or by a key, from wherever they are. Each view adds its own while it is shown.
import { computed, signal } from '@preact/signals';
import { useLayoutEffect } from 'preact/hooks';
import { type Capability, supports } from './target.js';

export interface Command {
  /** What it belongs to, such as `Region`. */
  readonly group: string;
  readonly name: string;
  /** Other terms and abbreviations that find it in the command palette. */
  readonly keywords?: readonly string[] | undefined;
  /** The shortcut: a key, `g` and a key, or `mod+` and a key. */
  readonly keys?: string;
  /** It is offered only if the database supports this. */
  readonly needs?: Capability | undefined;
  readonly run: () => void;
}

const offered = signal<readonly Command[]>([]);
export const commands = computed(() => offered.value.filter(({ needs }) => supports(needs)));

/** Offers commands until the returned function is called. */
export function offer(added: readonly Command[]): () => void {
  offered.value = [...offered.peek(), ...added];
  return () => {
    offered.value = offered.peek().filter((command) => !added.includes(command));
  };
}

/** Offers commands as long as a view is shown. `commandsOf` is called anew when one of `inputs` changes. */
export function useCommands(commandsOf: () => readonly Command[], inputs: readonly unknown[]): void {
  // Before the view can be seen: whoever sees it may press a key at once.
  useLayoutEffect(() => offer(commandsOf()), inputs);
}
