// Checks that every link within the built site leads to a page, and to an anchor of that page.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { filesUnder } from './repository.js';

const ORIGIN = 'https://site.invalid';

const captures = (html: string, pattern: RegExp) => new Set(Array.from(html.matchAll(pattern), ([, value]) => value));

export function checkLinks(outDir: string, base: string): void {
  const pages = new Map(
    filesUnder(outDir, '.html').map((file) => {
      const html = readFileSync(join(outDir, file), 'utf8');
      return [
        base + file,
        { ids: captures(html, /<\w[^<>]* id="([^"]+)"/g), links: captures(html, /<a [^>]*?href="([^"]+)"/g) },
      ];
    }),
  );
  function isDead({ origin, pathname, hash }: URL): boolean {
    if (origin !== ORIGIN) return false;
    const target = pages.get(decodeURI(pathname).replace(/\/$/, '/index.html'));
    return target === undefined || (hash !== '' && !target.ids.has(decodeURIComponent(hash.slice(1))));
  }
  const dead = [...pages].flatMap(([path, { links }]) =>
    [...links].filter((link) => isDead(new URL(link, ORIGIN + path))).map((link) => `${path}: ${link}`),
  );
  if (dead.length > 0) throw new Error(`Dead links:\n${dead.join('\n')}`);
}
