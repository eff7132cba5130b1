// Turns TypeScript into a module that a worker can import. Workers have no import maps, so specifiers are replaced with URLs.

import { parse } from 'es-module-lexer/js';
import { transform } from 'sucrase';
import { bundleName, PACKAGES } from './packages.js';

export function moduleUrl(program: string, files: ReadonlyMap<string, string> = new Map()): string {
  const urls = new Map(PACKAGES.map((name) => [name, new URL(`${bundleName(name)}.js`, location.href).href]));
  const started = new Set<string>();

  function resolve(specifier: string): string {
    const known = urls.get(specifier);
    if (known !== undefined) return known;
    const source = files.get(specifier);
    if (source === undefined) {
      throw new Error(`Cannot import '${specifier}' in this page. Use one of ${[...files.keys(), ...PACKAGES].join(', ')}.`);
    }
    if (started.has(specifier)) throw new Error(`Cannot import '${specifier}' in this page, because it imports itself.`);
    started.add(specifier);
    const url = compile(source, specifier);
    urls.set(specifier, url);
    return url;
  }

  function compile(source: string, filePath?: string): string {
    let { code } = transform(source, { transforms: ['typescript'], disableESTransforms: true, filePath });
    const [imports] = parse(code);
    for (const { specifier, start, end } of imports.toReversed()) {
      if (!specifier) continue;
      code = code.slice(0, start) + code.slice(start, end).replace(specifier, resolve(specifier)) + code.slice(end);
    }
    return URL.createObjectURL(new Blob([code], { type: 'text/javascript' }));
  }

  return compile(program);
}
