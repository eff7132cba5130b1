// What the console remembers between visits. A browser may refuse to keep anything for a page: then it forgets.
import { isEmbedded } from './host.js';

type Area = 'localStorage' | 'sessionStorage';

/** Stands in for the storage in an application's page. */
const unsaved = new Map<string, string>();

export function remember(key: string, text: string, area: Area = 'localStorage'): void {
  try {
    if (isEmbedded) unsaved.set(key, text);
    else globalThis[area].setItem(key, text);
  } catch {
    // The page works without it.
  }
}

export function recall(key: string, area: Area = 'localStorage'): string | undefined {
  try {
    return isEmbedded ? unsaved.get(key) : (globalThis[area].getItem(key) ?? undefined);
  } catch {
    return undefined;
  }
}
