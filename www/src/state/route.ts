// Where a person is in the console. It stands behind the `#` of the address, so that it can be sent to somebody else.
import { signal } from '@preact/signals';
import { isEmbedded } from './host.js';

/** What a view has in its address, such as `{ q: 'year = 1999' }`. */
export type Query = Readonly<Record<string, string | undefined>>;

export interface Route {
  /** The view, and what it shows: `['table', 'Movie', 'items']`. */
  readonly path: readonly string[];
  readonly query: Query;
}

/** Stands in for the URL's fragment in an application's page, because an iframe's navigations would enter the page's history. */
let embeddedHash = '';

export const route = signal<Route>(read());
addEventListener('hashchange', () => {
  route.value = read();
});

if (isEmbedded) {
  addEventListener('click', (event) => {
    const hash = (event.target as Element).closest('a[href^="#"]')?.getAttribute('href');
    if (!hash || event.defaultPrevented) return;
    event.preventDefault();
    navigate(hash, 'push');
  });
}

function navigate(hash: string, mode: 'push' | 'replace'): void {
  if (isEmbedded) embeddedHash = hash;
  else if (mode === 'push') location.hash = hash;
  else history.replaceState(null, '', hash);
  // The browser tells of the new address later: until then, what is typed would belong to the old one.
  route.value = read();
}

function read(): Route {
  const [path = '', query = ''] = (isEmbedded ? embeddedHash : location.hash).replace(/^#\/?/, '').split('?');
  return { path: path.split('/').map(decoded), query: Object.fromEntries(new URLSearchParams(query)) };
}

/** A part of a path. People send each other addresses that were cut off in the middle of a character. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** The address of a view. What is empty or undefined in `query` is left out. */
export function address(path: readonly string[], query: Query = {}): string {
  const given = Object.entries(query).filter((entry): entry is [string, string] => Boolean(entry[1]));
  const options = given.length === 0 ? '' : `?${new URLSearchParams(given)}`;
  return `#/${path.map(encodeURIComponent).join('/')}${options}`;
}

/** Goes to another view. The way back leads to this one. */
export function go(path: readonly string[], query: Query = {}): void {
  navigate(address(path, query), 'push');
}

/** Goes to another view, which replaces this one in the history. */
export function redirect(path: readonly string[], query: Query = {}): void {
  navigate(address(path, query), 'replace');
}

/** Returns what leads on from the view that is shown now. It leads nowhere if somebody has gone to another view meanwhile. */
export function onward(): typeof go {
  const placeOf = ({ path }: Route) => JSON.stringify(path);
  const from = placeOf(read());
  return (path, query) => {
    if (placeOf(read()) === from) go(path, query);
  };
}

/** Changes what the address says about the view that is shown. The way back does not stop here. */
export function note(query: Query): void {
  // Somebody may have followed a link that the browser has not told of yet.
  const { path, query: before } = read();
  redirect(path, { ...before, ...query });
}
