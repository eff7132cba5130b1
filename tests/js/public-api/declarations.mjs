// Lists the names that a declaration file exports, with their members: `Snowglobe.open`, `OpenOptions.storage`, `ClockOption = 'virtual'`.
// Types that are not exported may be renamed, so their members are listed under the exported name that leads to them.

import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parseAst } from 'rolldown/parseAst';

const modules = new Map();

const nameOf = (node) => node.name ?? node.value ?? `[${node.object?.name}.${node.property?.name}]`;

/** A file's top-level names, each a declaration or a reference to another file. */
function moduleAt(file) {
  if (modules.has(file)) return modules.get(file);
  const module = { locals: new Map(), exported: new Map(), stars: [] };
  modules.set(file, module);
  const target = (source) => source?.value.startsWith('.') && resolve(dirname(file), source.value.replace(/\.js$/, '.d.ts'));
  for (const node of parseAst(readFileSync(file, 'utf8'), { lang: 'dts' }).body) {
    const from = target(node.source);
    if (node.type === 'ImportDeclaration') {
      for (const { local, imported } of from ? node.specifiers : [])
        module.locals.set(local.name, { from, name: imported?.name });
    } else if (node.type === 'ExportAllDeclaration') {
      if (node.exported) module.exported.set(node.exported.name, { from });
      else module.stars.push(from);
    } else {
      for (const { local, exported } of node.specifiers ?? []) {
        module.exported.set(exported.name, from ? { from, name: local.name } : { local: local.name });
      }
      const declaration = node.declaration ?? node;
      for (const { id } of declaration.declarations ?? (declaration.id ? [declaration] : [])) {
        module.locals.set(id.name, { node: declaration, file });
        if (node.declaration) module.exported.set(id.name, { local: id.name });
      }
    }
  }
  return module;
}

function follow(entry, file) {
  if (entry?.local !== undefined) return follow(moduleAt(file).locals.get(entry.local), file);
  if (entry?.from === undefined) return entry;
  return entry.name === undefined ? { namespace: entry.from } : exportsOf(entry.from).get(entry.name)?.();
}

/** Lazy, because modules refer to each other. */
function exportsOf(file) {
  const { exported, stars } = moduleAt(file);
  const own = [...exported].map(([name, entry]) => [name, () => follow(entry, file)]);
  return new Map([...stars.flatMap((star) => [...exportsOf(star)]), ...own]);
}

const isPublic = ({ key, accessibility, kind }) =>
  key !== undefined && key.type !== 'PrivateIdentifier' && accessibility !== 'private' && kind !== 'constructor';

function inheritedStatics({ superClass }, file) {
  const parent = superClass && follow(moduleAt(file).locals.get(superClass.name), file);
  return parent?.node?.body?.body.filter((member) => member.static) ?? [];
}

function* membersOf(node, path, file, visited) {
  const within = (child, childPath = path) => membersOf(child, childPath, file, visited);
  switch (node?.type) {
    case 'ClassDeclaration':
    case 'TSInterfaceDeclaration':
      for (const { expression } of node.extends ?? []) yield* within(expression);
      yield* within(node.superClass);
      return yield* within({ type: 'TSTypeLiteral', members: [...inheritedStatics(node, file), ...node.body.body] });
    case 'TSTypeLiteral':
      for (const member of node.members.filter(isPublic)) {
        const name = `${path}.${nameOf(member.key)}`;
        yield name;
        yield* within(member.typeAnnotation ?? member.value ?? member, name);
      }
      return;
    case 'TSDeclareFunction':
    case 'TSEmptyBodyFunctionExpression':
    case 'TSMethodSignature':
    case 'TSFunctionType':
      // The signatures of callbacks lead to internal types, such as the engine's.
      if (path.endsWith(')')) return;
      for (const [index, parameter] of node.params.entries()) yield* within(parameter.typeAnnotation, `${path}(${index})`);
      return yield* within(node.returnType, `${path}()`);
    case 'TSUnionType':
    case 'TSIntersectionType':
      for (const type of node.types) yield* within(type);
      return;
    case 'TSTypeAnnotation':
    case 'TSTypeAliasDeclaration':
    case 'TSTypeOperator':
    case 'TSParenthesizedType':
      return yield* within(node.typeAnnotation);
    case 'TSArrayType':
      return yield* within(node.elementType);
    case 'TSLiteralType':
      if (typeof node.literal.value === 'string') yield `${path} = '${node.literal.value}'`;
      return;
    case 'TSTypeReference':
      if (['Promise', 'Readonly', 'Partial'].includes(node.typeName.name)) return yield* within(node.typeArguments.params[0]);
      return yield* within(node.typeName);
    case 'Identifier': {
      const found = follow(moduleAt(file).locals.get(node.name), file);
      if (found?.node === undefined || visited.has(found.node) || found.file.endsWith('api.d.ts')) return;
      return yield* membersOf(found.node, path, found.file, new Set([...visited, found.node]));
    }
    default:
  }
}

/** The declared API of each entry, given as a map from its name to its declaration file. */
export function declaredApi(entries) {
  const all = Object.entries(entries).flatMap(([entry, file]) =>
    [...exportsOf(file)].map(([name, find]) => ({ path: `${entry} ${name}`, ...find() })),
  );
  // An exported type is listed once, under its own name.
  const exported = new Set(all.map(({ node }) => node));
  return all.flatMap(({ path, node, file, namespace }) =>
    namespace === undefined
      ? [path, ...membersOf(node, path, file, exported)]
      : [...exportsOf(namespace).keys()].map((name) => `${path}.${name}`),
  );
}
