// Node's modules, at once: a test file goes on in the same moment in which it has called `loaded()`.

interface HostModules {
  'node:async_hooks': typeof import('node:async_hooks');
  'node:http': typeof import('node:http');
  'node:stream': typeof import('node:stream');
  'node:test': typeof import('node:test');
}

/** Where the entry of this package leaves `require`: hosts before Node 20.16 have no other way to a module at once. */
export const hostRequire: unique symbol = Symbol.for('snowglobe.require');

/** One of Node's modules; undefined on hosts that do not have it. */
export function hostModule<Name extends keyof HostModules>(name: Name): HostModules[Name] | undefined {
  if (typeof process !== 'object') return undefined;
  const { getBuiltinModule } = process as { getBuiltinModule?: (name: string) => unknown };
  const require = (globalThis as { [hostRequire]?: (name: string) => unknown })[hostRequire];
  return (getBuiltinModule ?? require)?.(name) as HostModules[Name] | undefined;
}
