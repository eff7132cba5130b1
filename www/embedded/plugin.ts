// Builds the console for `snowglobe/console`: one module without imports or assets, so that any bundler can move it.
//
// The module exports `mount(frame)`, whose body is the whole console, with the browser's globals replaced by those of an iframe. A script
// inside the iframe would need a URL, which bundlers do not keep, or inline code, which a Content Security Policy forbids.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runInNewContext, Script } from 'node:vm';
import { build, type Plugin as EsbuildPlugin, transform } from 'esbuild';
import type { Plugin } from 'vite';
import { record } from '../../scripts/lib/bundled.mjs';

const FRAME = '$frame';

/** The names that are not replaced: those of the language, and the functions whose results must be instances of its classes. */
const KEPT = new Set([
  ...(runInNewContext('Object.getOwnPropertyNames(globalThis)') as string[]).filter((name) => name !== 'globalThis'),
  ...['TextEncoder', 'TextDecoder', 'structuredClone'],
]);

function isReserved(word: string): boolean {
  try {
    new Script(`'use strict'; async (${word}) => {}`);
    return false;
  } catch {
    return true;
  }
}

/** The panel offers neither a database of its own nor the sample table. */
const omitEngineAndSample: EsbuildPlugin = {
  name: 'omit',
  setup(bundler) {
    bundler.onResolve({ filter: /^snowglobe$|movies\.json\?url$/ }, ({ path }) => ({ path, namespace: 'omitted' }));
    bundler.onLoad({ filter: /./, namespace: 'omitted' }, () => ({ contents: 'export default undefined' }));
  },
};

async function embeddedModule(): Promise<string> {
  const format = { minify: true, target: 'es2022' };
  const { outputFiles, metafile } = await build({
    ...format,
    entryPoints: [fileURLToPath(new URL('../src/embedded.tsx', import.meta.url))],
    bundle: true,
    globalName: 'entry',
    outdir: '.',
    write: false,
    metafile: true,
    loader: { '.woff2': 'base64' },
    define: { 'import.meta.env.MODE': '"embedded"' },
    plugins: [omitEngineAndSample],
  });
  record('console', Object.keys(metafile.inputs));
  const [script = '', css] = ['.js', '.css'].map((extension) => outputFiles.find(({ path }) => path.endsWith(extension))?.text);
  // `define` replaces only unbound identifiers, so listing every word finds all globals.
  const words = [...new Set(script.match(/\b[a-z]\w{2,40}\b/gi))].filter((word) => !KEPT.has(word) && !isReserved(word));
  const define = Object.fromEntries(words.map((word) => [word, `${FRAME}.${word}`]));
  const { code } = await transform(script, { ...format, define });
  return `export function mount(${FRAME}) {\n${code}\nreturn entry.start(${JSON.stringify(css)});\n}\n`;
}

export function embedded(): Plugin {
  return {
    name: 'embedded',
    apply: 'build',
    // It is not part of the bundle, which the service worker caches.
    writeBundle: async ({ dir = '' }) => writeFile(join(dir, 'embedded.js'), await embeddedModule()),
  };
}
