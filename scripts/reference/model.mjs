// TypeDoc's model of the built package, and which of its declarations and members the reference shows.
// @ts-check

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inRoot, pkg } from '../lib/paths.mjs';
import { StepFailed } from '../lib/terminal.mjs';
import { Application, ReflectionKind as Kind, TSConfigReader } from '../tools/typedoc.mjs';

/** @typedef {import('../tools/typedoc.mjs').DeclarationReflection} Declaration */
/** @typedef {import('../tools/typedoc.mjs').ProjectReflection} Project */
/** @typedef {import('../tools/typedoc.mjs').Reflection} Reflection */
/** @typedef {import('../tools/typedoc.mjs').SignatureReflection} Signature */
/** @typedef {import('../tools/typedoc.mjs').SomeType} Type */

export { Kind };

/** The entries of the package, each with its declaration file. */
export function entries() {
  /** @type {{ exports: Record<string, { types?: string }> }} */
  const manifest = JSON.parse(readFileSync(join(pkg, 'package.json'), 'utf8'));
  return Object.entries(manifest.exports).flatMap(([path, { types }]) =>
    types ? [{ name: `snowglobe${path.slice(1)}`, types }] : [],
  );
}

export async function loadModel() {
  // The core has the declarations of the main entry.
  const files = entries().filter(({ name }) => name !== 'snowglobe/core');
  const options = {
    entryPoints: files.map(({ types }) => join(pkg, types).replaceAll('\\', '/')),
    tsconfig: inRoot('scripts', 'tools', 'tsconfig.json'),
    plugin: ['typedoc-plugin-missing-exports'],
    readme: 'none',
    disableGit: true,
    disableSources: true,
    skipErrorChecking: true,
    excludeProtected: true,
    excludeInternal: true,
    excludeExternals: true,
    externalPattern: ['**/node_modules/**', '**/cloudflare-workers.d.ts'],
  };
  const app = await Application.bootstrapWithPlugins({ ...options, sort: ['source-order'], logLevel: 'Warn' }, [
    new TSConfigReader(),
  ]);
  const project = await app.convert();
  if (project === undefined || app.logger.hasErrors()) throw new StepFailed('TypeDoc failed.', 'fix the error above.');
  return project;
}

/** The declaring file within pkg-config/src, without its extension. @param {Reflection} reflection */
export const sourceOf = (reflection) =>
  reflection.project.getSymbolIdFromReflection(reflection)?.packagePath.replaceAll(/^dist\/|\.d\.ts$/g, '') ?? '';

/** Each exported declaration with the entries that export it. @param {Project} project */
export function exportsOf(project) {
  /** @type {Map<Declaration, string[]>} */
  const exported = new Map();
  for (const { name, types } of entries()) {
    const module = project.children?.find((child) => types === `./dist/${child.name}.d.ts`);
    for (const child of module?.children ?? []) {
      const target = child.isReference() ? child.getTargetReflectionDeep() : child;
      if (target.isDeclaration() && !target.kindOf(Kind.SomeModule))
        exported.set(target, [...(exported.get(target) ?? []), name]);
    }
  }
  return exported;
}

/** AWS documents the requests and responses. @param {Declaration} declaration */
export function isAwsType(declaration) {
  const source = sourceOf(declaration);
  return (
    source === 'base/types/api' || (source.startsWith('base/types/') && /(?:Input|Output|Operations)$/.test(declaration.name))
  );
}

/** Whether no entry exports it. The plugin collects those in a module within the entry's. @param {Reflection} reflection */
export const isUnexported = ({ parent }) => parent?.kind === Kind.Module && parent.parent?.kind === Kind.Module;

/** The declaration that a type names, if it is in the package. @param {Type | undefined} type */
export function targetOf(type) {
  const named = type?.type === 'reference' ? type.reflection : undefined;
  const target = named?.isReference() ? named.getTargetReflectionDeep() : named;
  return target?.isDeclaration() ? target : undefined;
}

/** @param {Declaration | undefined} declaration */
export const isInternalClass = (declaration) => declaration?.kind === Kind.Class && isUnexported(declaration);

/** The unexported interfaces that a declaration extends. Their members count as its own. @param {Declaration} declaration @returns {Declaration[]} */
export const mergedBases = ({ extendedTypes = [] }) =>
  extendedTypes
    .map(targetOf)
    .flatMap((base) => (base?.kind === Kind.Interface && isUnexported(base) ? [base, ...mergedBases(base)] : []));

/** The other types that it extends. @param {Declaration} declaration */
export function namedBases(declaration) {
  const merged = mergedBases(declaration);
  return [declaration, ...merged]
    .flatMap(({ extendedTypes = [] }) => extendedTypes)
    .filter((type) => !merged.some((base) => base === targetOf(type)));
}

/** @param {Declaration} declaration */
export const commentOf = ({ comment, signatures, getSignature, type }) =>
  comment ?? getSignature?.comment ?? (type?.type === 'reflection' ? type.declaration.signatures : signatures)?.[0].comment;

/** @param {Declaration | undefined} declaration */
const summaryOf = (declaration) =>
  (declaration &&
    commentOf(declaration)
      ?.summary.map(({ text }) => text)
      .join('')) ||
  '';

/** Whether a member only implements or overrides one that is documented elsewhere. @param {Declaration} member */
function isRepeated(member) {
  const original = member.implementationOf ?? member.overwrites;
  return original !== undefined && ['', summaryOf(targetOf(original))].includes(summaryOf(member));
}

/** Whether only the package can use a member: its key is a private symbol or a marker, or it takes an internal class. @param {Declaration} member */
const isInternalMember = ({ name, signatures = [] }) =>
  /^~|^\[(?!asyncDispose|dispose|asyncIterator)/.test(name) ||
  signatures.some(({ parameters = [] }) => parameters.some(({ type }) => isInternalClass(targetOf(type))));

/** @param {Declaration} declaration */
export function membersOf(declaration) {
  const own = [...mergedBases(declaration), declaration].flatMap(({ children = [] }) =>
    children.filter((child) => !child.inheritedFrom),
  );
  // The declaration's copies of inherited members have its type arguments.
  const members = (declaration.children ?? []).filter((child) => own.some(({ name }) => name === child.name));
  const isError = /(?:Error|Exception)$/.test(declaration.name);
  return members.filter(
    (member) => !isInternalMember(member) && !isRepeated(member) && !(isError && member.kind === Kind.Constructor),
  );
}
