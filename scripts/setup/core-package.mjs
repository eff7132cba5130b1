// `snowglobe/core`: bundles the same compiled sources as the full package, with the constants of base/edition.ts set, so that the code
// of the missing features is removed. It goes to pkg/dist/core, beside its own wasm module.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { compiled, coreGlue, glue } from '../lib/paths.mjs';
import { StepFailed, step } from '../lib/terminal.mjs';
import { glueFile, wasmFile } from './rust-build.mjs';
import {
  bundleOptions,
  compactText,
  exportsOf,
  folderInStorageChunk,
  followersChunk,
  glueFactory,
  indexExports,
  WHOLE_INDEX,
} from './script-build.mjs';

/** The exports of `snowglobe` that core lacks. It keeps their types, so that both entries have the same `Snowglobe` type. */
const FULL_ONLY = ['Cluster', 'Faults', 'Metrics', 'Regions'];
/** The entries that differ from the full package's only in their module. */
const SHARED_ENTRIES = ['node.js', 'bundler.jsx', 'workerd.js', 'deno.js', 'deno-module.js'];

/** Removes the lazy modules that core lacks from an entry: their imports, and their names in `provideLazyModules()`. */
const withCoreModules = (entry) =>
  ['archive', 'transfers', 'regions'].reduce(
    (text, name) => text.replace(new RegExp(`^import \\* as ${name} .*\n|, ${name}\\b`, 'gm'), ''),
    entry,
  );

/** An application may serve both modules from one directory. */
const coreName = (text) => text.replaceAll('snowglobe_wasm_', 'snowglobe_core_');

const HASHED_IMPORT = /(__wbg_\w+_[0-9a-f]{4})[0-9a-f]{12}/g;

/**
 * The module and its glue each have a random hash for every import, which costs a page 1 KB. Four digits still reveal a module of another
 * build. The rest become zeros, so no offset changes.
 */
function withShortHashes(bytes) {
  const text = bytes.toString('latin1');
  const short = text.replace(HASHED_IMPORT, (_, start) => start + '0'.repeat(12));
  if (new Set(short.match(HASHED_IMPORT)).size < new Set(text.match(HASHED_IMPORT)).size)
    throw new StepFailed('package: two imports of core have the same short name.', 'keep more digits in withShortHashes.');
  return Buffer.from(short, 'latin1');
}

/** Replaces the glue, limits the index to `names`, and leaves the constants of the edition to `define`. */
function edition(glueCode, names) {
  const exported = (statement, list, source) => {
    const kept = list.split(',').filter((name) => names.includes(name.trim()));
    return kept.length > 0 ? statement.replace(list, kept.join()) : `// ${source}`;
  };
  return {
    name: 'core-edition',
    transform(code, id) {
      if (id === join(compiled, 'database', 'engine', 'glue.js')) return glueCode;
      const text = code.replace(/^import \{[^}]*\} from '[./\w]*\/edition\.js';$/m, '');
      return id === join(compiled, 'index.js') ? text.replace(/^export \{([^}]*)\} from (.*)$/gm, exported) : text;
    },
  };
}

/** Pages get a bundle of their own: one file, without the storages of servers. `snowglobe/connect` also lacks the engine. */
async function bundle(folder, plugin) {
  const { build } = await import('rolldown');
  const options = (source, name, isPageBuild, hasEngine = true) => {
    const common = bundleOptions(source, hasEngine ? folder : dirname(folder), name);
    return {
      ...common,
      plugins: [plugin, !isPageBuild && [folderInStorageChunk, followersChunk, compactText]],
      preserveEntrySignatures: 'allow-extension',
      transform: {
        ...common.transform,
        define: { isCore: 'true', isPageBuild: String(isPageBuild), hasEngine: String(hasEngine) },
      },
      output: { ...common.output, ...(isPageBuild ? { chunkFileNames: 'page-[name].js' } : WHOLE_INDEX) },
    };
  };
  try {
    await build([
      options('index.js', 'index.js', false),
      options('entries/core-page.js', 'page.js', true),
      options('entries/connect.js', 'connect.js', true, false),
    ]);
  } catch (error) {
    throw new StepFailed(`package: bundle core: ${error.message}`, 'see the modules named above in pkg-config/src.');
  }
}

function writeEntries(folder, names) {
  const write = (file, text) => writeFileSync(join(folder, file), text);
  mkdirSync(join(folder, 'entries'), { recursive: true });
  for (const file of SHARED_ENTRIES) {
    const entry = indexExports(withCoreModules(readFileSync(join(compiled, 'entries', file), 'utf8')), names);
    // Chunks are beside the index, wherever their sources are.
    write(
      `entries/${file}`,
      coreName(entry.replace(/'\.\.\/(?:api|database)\/(?:.*\/)?([\w-]+?)(?:-module)?\.js'/g, "'../$1.js'")),
    );
  }
  write('entries/browser.js', `${exportsOf(names, '../page.js')}\n`);
  write('index.d.ts', `export type * from '../index.js';\n${exportsOf(names, '../index.js')}\n`);
}

/** Fills `dist`/core. The full package must have been built. A quick build has no core module, and the full one takes its place. */
export async function buildCorePackage(dist) {
  const folder = join(dist, 'core');
  const hasModule = existsSync(coreGlue);
  const read = (file) =>
    hasModule ? withShortHashes(readFileSync(join(coreGlue, basename(file)))) : readFileSync(join(glue, basename(file)));
  const all = Object.keys(await import(pathToFileURL(join(compiled, 'index.js'))));
  const names = all.filter((name) => !FULL_ONLY.includes(name)).sort();
  const glueCode = await glueFactory(read(glueFile).toString());
  await step('package: bundle core', () => bundle(folder, edition(glueCode, names)));
  writeEntries(folder, names);
  writeFileSync(join(folder, coreName(basename(wasmFile))), read(wasmFile));
}
