// What the page tells at its foot: what was done, and what the user can do about it.
import { effect, signal } from '@preact/signals';
import { ServiceError } from '../backend/backend.js';
import { visible } from '../data/plain-json.js';
import { recall, remember } from './memory.js';

export interface Notice {
  readonly kind: 'done' | 'problem';
  readonly text: string;
  /** What is to be named one by one. */
  readonly list?: readonly string[];
  /** The table that it is about. */
  readonly table?: string;
  readonly choices?: readonly Choice[];
}

/** A button of a notice. */
export interface Choice {
  readonly label: string;
  readonly run: () => void;
  /** The shortcut that does the same at present. */
  readonly keys?: () => string | undefined;
}

const SHOWN_MS = 5_000;
const SHOWN_WITH_CHOICES_MS = 12_000;

export const notice = signal<Notice | undefined>(undefined);
const KEY = 'snowglobe.notices';
const STAY = 'stay';
/** Whether notices stay until somebody closes them: some people need more time to read. */
export const areLasting = signal(recall(KEY) === STAY);
effect(() => remember(KEY, areLasting.value ? STAY : ''));
let timer: ReturnType<typeof setTimeout> | undefined;

/** Shows a notice in place of the one before. A problem stays until somebody closes it, and all do if that is wanted. */
export function tell(next: Notice): void {
  clearTimeout(timer);
  notice.value = next;
  if (next.kind === 'done' && !areLasting.peek())
    timer = setTimeout(dismiss, next.choices?.length ? SHOWN_WITH_CHOICES_MS : SHOWN_MS);
}

export function dismiss(): void {
  clearTimeout(timer);
  notice.value = undefined;
}

/** An error in one sentence: a service's name for it, and its own words. */
export function sentenceOf(error: unknown): string {
  if (error instanceof ServiceError) return visible(`${error.name}: ${error.message}`);
  return visible(error instanceof Error ? error.message : String(error));
}
