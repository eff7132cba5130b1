import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Plugin } from 'vite';

/** Writes the service worker, with the names of all files that the page needs. */
export function offline(): Plugin {
  return {
    name: 'offline',
    enforce: 'post',
    apply: 'build',
    generateBundle(_, bundle) {
      const hash = createHash('sha256');
      const files: string[] = [];
      for (const [name, made] of Object.entries(bundle).sort(([a], [b]) => (a < b ? -1 : 1))) {
        hash.update(name).update(made.type === 'chunk' ? made.code : made.source);
        files.push(name === 'index.html' ? './' : name);
      }
      const source = readFileSync(new URL('worker.js', import.meta.url), 'utf8')
        .replace('const FILES = [];', `const FILES = ${JSON.stringify(files)};`)
        .replace("const VERSION = '';", `const VERSION = '${hash.digest('hex').slice(0, 16)}';`);
      this.emitFile({ type: 'asset', fileName: 'offline.js', source });
    },
  };
}
