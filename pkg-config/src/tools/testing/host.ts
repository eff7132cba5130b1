// Node's modules, at once: a test file goes on in the same moment in which it has called `loaded()`.

interface HostModules {
  'node:async_hooks': typeof import('node:async_hooks');
  'node:http': typeof import('node:http');
  'node:stream': typeof import('node:stream');
  'node:test': typeof import('node:test');
}

/** One of Node's modules; undefined on hosts that do not have it. */
export function hostModule<Name extends keyof HostModules>(name: Name): HostModules[Name] | undefined {
  return globalThis.process?.getBuiltinModule?.(name) as HostModules[Name] | undefined;
}
