// The modules that an in-memory database does not need. Node imports each on first use, which keeps start-up short. The browser entry
// imports them all statically: service workers have no `import()`, and a page cannot retry a failed one.

/** Every dynamic import of code that may run in a browser belongs here. */
const importers = {
  storing: () => import('./open-persistent.js'),
  regions: () => import('../regions/joined-regions.js'),
  encryption: () => import('../storage/encryption/encrypted-storage.js'),
  template: () => import('../template/template.js'),
  transfers: () => import('../transfers/transfers.js'),
};

export type LazyModules = { readonly [Name in keyof typeof importers]: Awaited<ReturnType<(typeof importers)[Name]>> };

let provided: LazyModules | undefined;

export function provideLazyModules(modules: LazyModules): void {
  provided = modules;
}

export function lazyModule<Name extends keyof LazyModules>(name: Name): Promise<LazyModules[Name]> {
  return provided === undefined ? (importers[name]() as Promise<LazyModules[Name]>) : Promise.resolve(provided[name]);
}
