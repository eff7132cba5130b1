// Decides what the API reference shows: a section for each exported declaration and each type that those lead to, and its address.
// @ts-check

import { anchorOf, code } from './markdown.mjs';
import {
  commentOf,
  exportsOf,
  isAwsType,
  isInternalClass,
  isUnexported,
  Kind,
  membersOf,
  mergedBases,
  namedBases,
  sourceOf,
  targetOf,
} from './model.mjs';
import { FIRST_OPTIONS, HELPER_SOURCES, INSTANCES, MAIN_PAGE, PAGES } from './outline.mjs';
import { isComputed, mentionedIn, operandsOf, typesOf } from './signatures.mjs';

/** @import { Declaration, Project, Reflection, Type } from './model.mjs' */

/**
 * @typedef {object} Field A row of a table.
 * @property {string} path such as `cluster.network.loss`
 * @property {Declaration} member
 * @property {Type | undefined} type
 * @property {Declaration[]} nested the types whose fields are the next rows
 */

/** @typedef {ReturnType<typeof sectionOf>} Section */

/** The object literals in a type that have a documented field. @param {Type | undefined} type @returns {Declaration[]} */
const literalsIn = (type) =>
  operandsOf(type).flatMap((part) => {
    if (part.type === 'array') return literalsIn(part.elementType);
    if (part.type === 'typeOperator') return literalsIn(part.target);
    return part.type === 'reflection' && part.declaration.children?.some(commentOf) ? [part.declaration] : [];
  });

/** @param {Declaration[]} members @param {boolean} nestsOptions whether named option types are expanded too @returns {Field[]} */
function fieldsOf(members, nestsOptions, prefix = '') {
  return members.flatMap((member) => {
    const type = member.type ?? member.getSignature?.type;
    const named = operandsOf(type).flatMap((part) => targetOf(part) ?? []);
    const nested = [...literalsIn(type), ...named.filter(({ name }) => nestsOptions && name.endsWith('Options'))];
    const path = prefix + member.name;
    return [{ path, member, type, nested }, ...fieldsOf(nested.flatMap(membersOf), nestsOptions, `${path}.`)];
  });
}

/** @param {Declaration} owner @param {Declaration} method */
function methodHeading(owner, { kind, name, flags }) {
  if (kind === Kind.Constructor) return code(`new ${owner.name}()`);
  const receiver = flags.isStatic ? owner.name : (INSTANCES[owner.name] ?? owner.name);
  return code(`${receiver}${name.startsWith('[') ? name.replace('[', '[Symbol.') : `.${name}`}()`);
}

/** @param {Declaration} declaration @param {string[]} entries */
function sectionOf(declaration, entries) {
  const { kind, name, type, signatures = [] } = declaration;
  const isOpenOptions = name === 'OpenOptions';
  const all = [declaration, ...literalsIn(type)].flatMap(membersOf);
  const leading = isOpenOptions ? FIRST_OPTIONS.flatMap((option) => all.filter((member) => member.name === option)) : [];
  const members = [...new Set([...leading, ...all])];
  // The methods of small interfaces and of options are rows, like their fields.
  const hasHeadings =
    kind === Kind.Class ||
    name in INSTANCES ||
    (entries.length > 0 &&
      !name.endsWith('Options') &&
      members.filter((member) => member.signatures && commentOf(member)).length > 3);
  const methods = members.filter((member) => hasHeadings && member.signatures);
  const parameters = signatures.flatMap(({ parameters = [] }) => parameters);
  const fields = [
    ...fieldsOf(
      members.filter((member) => !methods.includes(member)),
      isOpenOptions,
    ),
    ...parameters.flatMap(({ name, type }) => fieldsOf(literalsIn(type).flatMap(membersOf), false, `${name}.`)),
  ];
  return {
    declaration,
    entries,
    page: PAGES.find(({ sources }) => sources.test(sourceOf(declaration)))?.file ?? MAIN_PAGE,
    heading: isOpenOptions ? 'Options of `Snowglobe.open()`' : code(kind === Kind.Function ? `${name}()` : name),
    bases: namedBases(declaration),
    definition: isComputed(type) || (kind === Kind.Variable && type?.type === 'reflection') ? undefined : type,
    fields,
    /** The remarks on a field, which would be too long for its row. */
    notes: fields.flatMap(({ path, member }) => {
      const content = commentOf(member)?.getTag('@remarks')?.content;
      return content ? [{ member, content, heading: `Notes on ${code(path)}` }] : [];
    }),
    methods: methods.map((member) => ({ member, heading: methodHeading(declaration, member) })),
    /** Those that add no member, and so need no section. @type {Declaration[]} */
    subclasses: [],
  };
}

/** @param {Section} section */
function typesShown({ declaration, bases, definition, fields, methods }) {
  const callables = [declaration, ...[...fields, ...methods].map(({ member }) => member)];
  return [
    ...bases,
    definition,
    ...fields.map(({ type }) => type),
    ...callables.flatMap((member) => member.getAllSignatures().flatMap(typesOf)),
  ];
}

/** @param {Declaration} declaration */
function isShown(declaration) {
  if (isAwsType(declaration) || isInternalClass(declaration) || declaration.kindOf(Kind.SomeMember)) return false;
  if (!isUnexported(declaration)) return true;
  return !HELPER_SOURCES.test(sourceOf(declaration)) && (!isComputed(declaration.type) || commentOf(declaration) !== undefined);
}

/** Sorts by the page's own list, then functions and classes before types, then by name. @param {Section} section */
function sortKey({ page, entries, declaration }) {
  const position = PAGES.find(({ file }) => file === page)?.first.indexOf(declaration.name) ?? -1;
  const group = entries.length === 0 ? 'c' : declaration.kindOf([Kind.Function, Kind.Class]) ? 'a' : 'b';
  return `${position < 0 ? group : position} ${declaration.name.toLowerCase()} ${sourceOf(declaration)}`;
}

/** Equal names on a page get their entry or their file as a suffix, which is more stable than a number. @param {Section[]} sections */
function disambiguate(sections) {
  const taken = new Set();
  for (const section of sections) {
    const { page, entries, declaration, notes, methods } = section;
    for (const part of [section, ...notes, ...methods]) {
      const address = () => `${page}#${anchorOf(part.heading)}`;
      if (taken.has(address())) part.heading += ` in ${code(entries[0] ?? sourceOf(declaration))}`;
      if (taken.has(address())) throw new Error(`Two headings have the address ${address()}`);
      taken.add(address());
    }
  }
}

/** @param {Project} project */
export function sectionsOf(project) {
  const exported = exportsOf(project);
  /** @type {Map<Declaration, Section>} */
  const homes = new Map();
  const reached = new Set(exported.keys());
  for (const declaration of reached) {
    if (!isShown(declaration)) continue;
    const section = sectionOf(declaration, exported.get(declaration) ?? []);
    homes.set(declaration, section);
    for (const mentioned of mentionedIn(typesShown(section))) reached.add(mentioned);
  }

  for (const section of [...homes.values()]) {
    const { declaration, bases, fields, methods } = section;
    for (const nested of fields.flatMap((field) => field.nested)) homes.set(nested, homes.get(declaration) ?? section);
    if (declaration.name === 'OpenOptions') for (const base of mergedBases(declaration)) homes.set(base, section);
    const base = targetOf(bases[0]);
    const parent = base?.name === 'DynamoDBServiceException' && homes.get(base);
    if (parent && fields.length + methods.length === 0) {
      parent.subclasses.push(declaration);
      homes.set(declaration, parent);
    }
  }

  const sections = [...homes].flatMap(([declaration, section]) => (section.declaration === declaration ? [section] : []));
  sections.sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1));
  disambiguate(sections);
  /** Relative to docs/reference. @type {Map<Reflection, string>} */
  const addresses = new Map();
  for (const [declaration, { page, heading, methods }] of homes) {
    for (const part of [declaration, ...(declaration.children ?? [])]) addresses.set(part, `${page}#${anchorOf(heading)}`);
    for (const method of methods) addresses.set(method.member, `${page}#${anchorOf(method.heading)}`);
  }
  return { sections, addresses };
}
