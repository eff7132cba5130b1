// The module hooks of patches.mjs.

import { promises, readFileSync } from 'node:fs';
import { register } from 'node:module';
import { builtFile } from '../../support/built-file.mjs';

let own, root, sources;

/** Node runs registered hooks in another thread, which doubles the start-up time. Node 20 reads modules through a replaceable function. */
export function installHooks(data) {
  if (!process.version.startsWith('v20.') || data.root !== data.own) return register(import.meta.url, { data });
  initialize(data);
  const { readFile } = promises;
  promises.readFile = async (path, options) => {
    if (!/\.m?js$/.test(path.href)) return readFile(path, options);
    return isBuilt(path.href, root) ? patchedSource(path.href) : readFileSync(path, options);
  };
}

export function initialize(data) {
  ({ own, root, sources } = data);
}

const isBuilt = (url, checkout) => ['target/js/', 'pkg/'].some((folder) => url.startsWith(checkout + folder));
const patchedSource = (url) => hoistImports(sources.get(url) ?? readFileSync(new URL(url), 'utf8'));

export async function resolve(specifier, context, next) {
  const resolved = await next(specifier, context);
  if (root === own || !isBuilt(resolved.url, own)) return resolved;
  const path = resolved.url.slice(own.length);
  return { ...resolved, url: path.startsWith('pkg/') ? root + path : builtFile(root, path.slice('target/js/'.length)).href };
}

export async function load(url, context, next) {
  const loaded = await next(url, context);
  return isBuilt(url, root) ? { ...loaded, source: patchedSource(url) } : loaded;
}

/** Starts each `import()` when its module is loaded. It is real I/O, which virtual time would not wait for. */
function hoistImports(source) {
  const calls = [];
  const body = source
    .replace(/\bimport\(['"]\.[^'"]+['"]\)/g, (call) => `hoistedImports[${calls.push(call) - 1}]`)
    .replace(/\bimport\((?:\s|\/\*.*?\*\/)*name\s*\)/g, 'modelBuiltin(name)');
  return calls.length === 0 ? body : `const hoistedImports = [${calls}]; modelImports.push(...hoistedImports); ${body}`;
}
