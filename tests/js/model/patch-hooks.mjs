// The module hooks of patches.mjs. Node runs them in another thread.

import { builtFile } from '../../support/built-file.mjs';

let own, root, sources;

export function initialize(data) {
  ({ own, root, sources } = data);
}

const isBuilt = (url, checkout) => ['target/js/', 'pkg/'].some((folder) => url.startsWith(checkout + folder));

export async function resolve(specifier, context, next) {
  const resolved = await next(specifier, context);
  if (root === own || !isBuilt(resolved.url, own)) return resolved;
  const path = resolved.url.slice(own.length);
  return { ...resolved, url: path.startsWith('pkg/') ? root + path : builtFile(root, path.slice('target/js/'.length)).href };
}

export async function load(url, context, next) {
  const loaded = await next(url, context);
  return isBuilt(url, root) ? { ...loaded, source: hoistImports(sources.get(url) ?? String(loaded.source)) } : loaded;
}

/** Starts each `import()` when its module is loaded. It is real I/O, which virtual time would not wait for. */
function hoistImports(source) {
  const calls = [];
  const body = source
    .replace(/\bimport\(['"]\.[^'"]+['"]\)/g, (call) => `hoistedImports[${calls.push(call) - 1}]`)
    .replace(/\bimport\((?:\s|\/\*.*?\*\/)*name\s*\)/g, 'modelBuiltin(name)');
  return calls.length === 0 ? body : `const hoistedImports = [${calls}]; modelImports.push(...hoistedImports); ${body}`;
}
