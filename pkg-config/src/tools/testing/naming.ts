// Names a request for a reader: by its source line, otherwise by its table, key and number.
import type { LoggedRequest } from './injector.js';
import type { Place } from './places.js';
import type { Run } from './run.js';

const ORDINALS = ['first', 'second', 'third'];

/** `PutItem` is `Put`, as the document client's commands are named. */
export const shortName = ({ operation }: LoggedRequest): string => operation.replace(/Items?$/, '');

export function targetOf({ table, index }: LoggedRequest): string {
  if (!table) return '';
  return index ? ` of ${table}'s index ${index}` : ` of ${table}`;
}

/** The application's places of a request, innermost first. */
export const placesOf = (number: number, run: Run): readonly Place[] => run.originOf(number)?.places ?? [];

/** `the Put at cart.ts:31`, with what distinguishes it from other requests of that line. */
export function nameOf(number: number, run: Run): string {
  const { region } = run.requests[number - 1] ?? {};
  return region === undefined ? localNameOf(number, run) : `${localNameOf(number, run)} in ${region}`;
}

function localNameOf(number: number, run: Run): string {
  const logged = run.requests[number - 1];
  if (logged === undefined) return `request ${number}`;
  const operation = shortName(logged);
  const places = placesOf(number, run);
  const [place] = places;
  if (place === undefined) {
    const library = run.originOf(number)?.library;
    return `the ${itemOf(number, run)}${library === undefined ? '' : ` at ${library}`} (request ${number})`;
  }
  const isSibling = (other: number): boolean =>
    other !== number && run.requests[other - 1]?.operation === logged.operation && placesOf(other, run)[0] === place;
  const isRetry = (other: number): boolean =>
    logged.met === 'failed' && other > number && run.keys.get(other) === run.keys.get(number);
  const siblings = run.requests.map((_, at) => at + 1).filter((other) => isSibling(other) && !isRetry(other));
  if (siblings.length === 0) return `the ${operation} at ${place}`;
  const caller = places.find((frame) => siblings.every((other) => !placesOf(other, run).includes(frame)));
  if (caller !== undefined) return `the ${operation} at ${place} (called at ${caller})`;
  const before = siblings.filter((other) => other < number).length;
  return `the ${ORDINALS[before] ?? `${before + 1}th`} ${operation} at ${place}`;
}

/** `Put of Orders { id: "1" }`. */
function itemOf(number: number, run: Run): string {
  const logged = run.requests[number - 1]!;
  const key = run.keys.get(number);
  return `${shortName(logged)}${targetOf(logged)}${key === undefined ? '' : ` ${key}`}`;
}

/** The application's line does not show what a library has sent for it. Returns a sentence for each such request. */
export function libraryRequests(numbers: readonly number[], run: Run): string[] {
  return [...new Set(numbers)].flatMap((number) => {
    const { places = [], library } = run.originOf(number) ?? {};
    const isHidden = library !== undefined && places.length > 0 && number <= run.requests.length;
    return isHidden ? `Request ${number} is the ${itemOf(number, run)}, sent by ${library}.` : [];
  });
}
