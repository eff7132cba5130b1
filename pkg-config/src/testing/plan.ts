// A plan: what is to happen to single requests, by their numbers. It names no times, so that a part of it means the same without the rest.

/** A kind of fault that a request can encounter on AWS. */
export type ShakeFault = 'staleRead' | 'sentTwice' | 'late' | 'unprocessed' | 'redelivered' | 'conflict';

/** Faults that need no more than their name. */
type Bare = 'sentTwice' | 'unprocessed' | 'redelivered' | 'conflict';

/**
 * A fault on one request. Requests are numbered from 1 in order of arrival.
 *
 * `olderThan`: an eventually consistent read misses that request and all later ones. `after`: the request is delayed until that
 * one has executed. `redelivered`: the stream handler that runs after that request receives its records twice.
 */
export type ShakeEvent =
  | { request: number; olderThan: number }
  | { request: number; after: number }
  | { request: number; fault: Bare };

/** An event as the engine tells it. */
export type Happening = { readonly olderThan: number } | { readonly after: number } | Bare;

/** The engine's numbers of the kinds; 0 for what happens outside of it. */
const KINDS: Readonly<Record<ShakeFault, number>> = {
  staleRead: 1,
  sentTwice: 2,
  late: 8,
  unprocessed: 16,
  redelivered: 0,
  conflict: 4,
};

export const FAULTS = Object.keys(KINDS) as readonly ShakeFault[];

/** In place of a request: after all that can go on meanwhile. */
export const ALL_OTHERS = 0xffff_ffff;

const BARE: readonly Bare[] = ['sentTwice', 'unprocessed', 'redelivered', 'conflict'];

/** Whether a value is a plan. */
export function isPlan(value: unknown): value is readonly ShakeEvent[] {
  return Array.isArray(value) && value.every(isEvent);
}

function isEvent(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const { request, ...happening } = value as Record<string, unknown>;
  const [[what, other] = [], ...more] = Object.entries(happening);
  const isNumber = (given: unknown): boolean => Number.isInteger(given) && (given as number) > 0;
  const isKnown =
    what === 'fault' ? BARE.includes(other as Bare) : (what === 'olderThan' || what === 'after') && isNumber(other);
  return isNumber(request) && isKnown && more.length === 0;
}

/** The kinds as one number. */
export function kindsOf(faults: readonly ShakeFault[]): number {
  return faults.reduce((kinds, fault) => kinds | KINDS[fault], 0);
}

export const isRedelivery = (event: ShakeEvent): boolean => 'fault' in event && event.fault === 'redelivered';

export function eventOf(request: number, happening: Happening): ShakeEvent {
  return typeof happening === 'string' ? { request, fault: happening } : { request, ...happening };
}

/** Three numbers for each event. The engine passes over those of no kind. */
export function numbersOf(plan: readonly ShakeEvent[]): Uint32Array {
  const numbers = plan.flatMap((event) => {
    if ('olderThan' in event) return [event.request, KINDS.staleRead, event.olderThan];
    if ('after' in event) return [event.request, KINDS.late, event.after];
    return [event.request, KINDS[event.fault], 0];
  });
  return Uint32Array.from(numbers);
}

/** A plan as it stands in a program. */
export function programOf(plan: readonly ShakeEvent[]): string {
  const events = plan.map((event) => {
    const members = Object.entries(event).map(
      ([name, value]) => `${name}: ${typeof value === 'string' ? `'${value}'` : value}`,
    );
    return `{ ${members.join(', ')} }`;
  });
  return `[${events.join(', ')}]`;
}
