// Writes the licence notices of everything that the package or the site contains.
// @ts-check

import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { recorded } from '../lib/bundled.mjs';
import { inRoot } from '../lib/paths.mjs';
import { ask } from '../lib/run.mjs';
import { StepFailed } from '../lib/terminal.mjs';
import { ensureToolchain } from '../toolchain.mjs';

export const NOTICES = 'THIRD-PARTY-NOTICES.txt';
/** It stands in for a missing text, because an installation from git must not fail for that. */
const MISSING = 'This package has no licence file.';
const RULE = '='.repeat(80);
/** They add their own helpers to a bundle. */
const BUNDLERS = ['rolldown', 'vite'];

/** @typedef {{ name: string, version: string, folder: string }} Library */
/** @typedef {{ pkg: string, dep_kinds: { kind: string | null }[] }} Dependency */

/** The crates that can be compiled into the modules. @returns {Promise<Library[]>} */
async function crates() {
  const env = { ...process.env, ...(await ensureToolchain()) };
  const args = ['metadata', '--locked', '--format-version=1', '--filter-platform=wasm32-unknown-unknown'];
  const output = ask('cargo', args, { cwd: inRoot(), env, maxBuffer: 2 ** 28 });
  if (output === undefined) throw new StepFailed('cargo metadata has failed.', 'check the network.');
  /**
   * @type {{ resolve: { root: string, nodes: { id: string, deps: Dependency[] }[] },
   *   packages: (Library & { id: string, source: string | null, manifest_path: string, targets: { kind: string[] }[] })[] }}
   */
  const { packages, resolve } = JSON.parse(output);
  const macros = packages.filter(({ targets }) => targets.some(({ kind }) => kind.includes('proc-macro'))).map(({ id }) => id);
  const linked = new Set([resolve.root]);
  for (const id of linked) {
    for (const { pkg, dep_kinds } of resolve.nodes.find((node) => node.id === id)?.deps ?? [])
      if (dep_kinds.some(({ kind }) => kind === null) && !macros.includes(pkg)) linked.add(pkg);
  }
  return packages
    .filter(({ id, source }) => source !== null && linked.has(id))
    .map(({ name, version, manifest_path }) => ({ name, version, folder: dirname(manifest_path) }));
}

/** @param {string} folder @returns {Library} */
function npmPackage(folder) {
  const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  return { name, version, folder };
}

/** @param {string} path a file, or a folder of them @returns {string[]} */
const textsIn = (path) =>
  statSync(path).isDirectory()
    ? readdirSync(path)
        .sort()
        .flatMap((name) => textsIn(join(path, name)))
    : [readFileSync(path, 'utf8')];

/** A file in scripts/notices replaces those of a library. @param {Library} library */
function textsOf({ name, folder }) {
  const own = inRoot('scripts', 'notices', `${name.replace('/', '-')}.txt`);
  if (existsSync(own)) return textsIn(own);
  const files = readdirSync(folder).filter((file) => /^(?:(?:un)?licen[cs]e|copying|copyright|notice)/i.test(file));
  // The rest of Vite's file is about its own dependencies, which stay out of a bundle.
  const texts = files
    .sort()
    .flatMap((file) => textsIn(join(folder, file)).map((text) => text.replace(/^# Licenses of bundled[\s\S]*/m, '')));
  return texts.length > 0 ? texts : [MISSING];
}

/** Each text appears once, below the libraries that have it. @param {Library[]} libraries */
export function noticesOf(libraries) {
  /** @type {Map<string, { text: string, names: Set<string> }>} */
  const sections = new Map();
  for (const library of libraries.filter(({ name }) => name !== 'snowglobe').sort((a, b) => (a.name < b.name ? -1 : 1))) {
    for (const text of textsOf(library)) {
      const key = text.replace(/\s+/g, '');
      const section = sections.get(key) ?? { text: text.replaceAll('\r', '').replace(/^\s*\n|\s+$/g, ''), names: new Set() };
      sections.set(key, section);
      section.names.add(`${library.name} ${library.version}`.trim());
    }
  }
  const head = 'Snowglobe is licensed under MIT or Apache-2.0. It contains the following works, under their own licences.\n';
  return [
    head,
    ...[...sections.values()].map(({ text, names }) => `${RULE}\n${[...names].join('\n')}\n${RULE}\n\n${text}\n`),
  ].join('\n');
}

/**
 * @param {string[]} folders each receives the file
 * @param {import('../lib/bundled.mjs').Part[]} parts
 */
export async function writeNotices(folders, parts) {
  const packages = [...parts.flatMap(recorded), ...BUNDLERS.map((name) => inRoot('node_modules', name))].map(npmPackage);
  const text = noticesOf([{ name: 'rust', version: '', folder: '' }, ...(await crates()), ...packages]);
  for (const folder of folders) writeFileSync(join(folder, NOTICES), text);
}

/** @param {string} folder */
export function checkNotices(folder) {
  const parts = readFileSync(join(folder, NOTICES), 'utf8').split(RULE);
  const names = parts[parts.findIndex((part) => part.trim() === MISSING) - 1]?.trim().replaceAll('\n', ', ');
  if (names) throw new StepFailed(`${NOTICES} has no notice of ${names}.`, 'add NAME.txt to scripts/notices.');
}
