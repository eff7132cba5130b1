// The modules that an in-memory database does not need. Node imports each on first use, which keeps start-up short. The browser entry
// imports them all statically: service workers have no `import()`, and a page cannot retry a failed one.

import { isCore, isPageBuild } from '../base/edition.js';
import type * as archive from './archive-module.js';
import type * as followers from './followers.js';
import type * as tabs from './tabs-module.js';
import type * as unowned from './unowned-module.js';

type ArchiveModule = typeof archive;
type TabsModule = typeof tabs;
type UnownedModule = typeof unowned;

/** Stands for an import that this bundle never needs, so that it is left out. */
const absent = undefined as never;

/** Every dynamic import of code that may run in a browser belongs here. */
const importers = {
  lifeCycle: isPageBuild ? absent : () => import('./life-cycle.js'),
  storing: isPageBuild ? absent : () => import('./open-persistent.js'),
  regions: isCore ? absent : () => import('../emulator/regions/joined-regions.js'),
  encryption: isPageBuild ? absent : () => import('../database/storage/encryption/encrypted-storage.js'),
  template: () => import('../database/template/template.js'),
  transfers: isCore ? absent : () => import('./transfers-module.js'),
  // Through `storing`, so that the code that they share with it stays in that chunk.
  tabs: isPageBuild ? absent : async (): Promise<TabsModule> => (await lazyModule('storing')).importTabs(),
  unowned: isPageBuild ? absent : async (): Promise<UnownedModule> => (await lazyModule('storing')).importUnowned(),
  archive: isCore ? absent : async (): Promise<ArchiveModule> => (await lazyModule('storing')).importArchive(),
};

export type LazyModules = { readonly [Name in keyof typeof importers]: Awaited<ReturnType<(typeof importers)[Name]>> };

let provided: Partial<LazyModules> = {};

export function provideLazyModules(modules: Partial<LazyModules>): void {
  provided = modules;
}

export function lazyModule<Name extends keyof LazyModules>(name: Name): Promise<LazyModules[Name]> {
  return Promise.resolve(provided[name] ?? importers[name]()) as Promise<LazyModules[Name]>;
}

/** Undefined in browsers and Workers. Only the other entries import the module, so no bundler adds it there. */
export let importFollowers: (() => Promise<typeof followers>) | undefined;

export function provideFollowers(importer: typeof importFollowers): void {
  importFollowers = importer;
}
