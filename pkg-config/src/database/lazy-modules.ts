// The modules that a database in memory does not need. Node imports each when it is first used, which keeps the start-up short. Browsers get
// them all with their entry: service workers have no `import()`, and a page cannot retry one that has failed.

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
