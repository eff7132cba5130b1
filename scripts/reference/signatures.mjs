// Types and signatures as TypeScript text, and the declarations that they mention.
// @ts-check

import { Kind, targetOf } from './model.mjs';

/** @import { Declaration, Signature, Type } from './model.mjs' */

const LINE_LENGTH = 100;

/** The types directly within a type. @param {Type} type @returns {(Type | undefined)[]} */
function partsOf(type) {
  switch (type.type) {
    case 'reference':
      return type.typeArguments ?? [];
    case 'union':
    case 'intersection':
      return type.types;
    case 'array':
    case 'optional':
    case 'rest':
      return [type.elementType];
    case 'tuple':
      return type.elements;
    case 'namedTupleMember':
      return [type.element];
    case 'typeOperator':
      return [type.target];
    case 'indexedAccess':
      return [type.objectType, type.indexType];
    case 'query':
      return [type.queryType];
    case 'reflection':
      return [type.declaration, ...(type.declaration.children ?? [])].flatMap((member) => [
        member.type,
        ...member.getAllSignatures().flatMap(typesOf),
      ]);
    default:
      return [];
  }
}

/** @param {Type | undefined} type @returns {Type[]} */
const flattened = (type) => (type ? [type, ...partsOf(type).flatMap(flattened)] : []);

/** @param {Signature} signature */
export const typesOf = ({ typeParameters = [], parameters = [], type }) => [
  ...[...typeParameters, ...parameters].map((parameter) => parameter.type),
  type,
];

/** @param {(Type | undefined)[]} types */
export const mentionedIn = (types) => [...new Set(types.flatMap(flattened).flatMap((type) => targetOf(type) ?? []))];

/** Whether a type is computed from others. Its comment then tells a reader more than its definition. @param {Type | undefined} type */
export const isComputed = (type) => flattened(type).some((part) => part.type === 'conditional' || part.type === 'mapped');

/** The members of a union or an intersection, or else the type itself. @param {Type | undefined} type @returns {Type[]} */
export const operandsOf = (type) =>
  type?.type === 'union' || type?.type === 'intersection' ? type.types.flatMap(operandsOf) : type ? [type] : [];

/** @param {Signature} signature @returns {string[]} */
const parametersOf = ({ parameters = [] }) =>
  parameters.map(({ name, flags, type }) => {
    const label = name === '__namedParameters' ? 'options' : name.replace(/^_/, '');
    return `${flags.isRest ? '...' : ''}${label}${flags.isOptional ? '?' : ''}: ${typeText(type)}`;
  });

/** @param {Signature} signature @returns {string} */
export const functionText = (signature) =>
  `${typeParameters(signature)}(${parametersOf(signature).join(', ')}) => ${typeText(signature.type)}`;

/** @param {Declaration} literal @returns {string} */
function literalText({ signatures, children = [], indexSignatures = [] }) {
  if (signatures) return signatures.map(functionText).join('; ');
  const fields = [
    ...children.map(
      (child) =>
        `${child.name.includes('-') ? `'${child.name}'` : child.name}${child.flags.isOptional ? '?' : ''}: ${child.signatures ? literalText(child) : typeText(child.type)}`,
    ),
    ...indexSignatures.map((index) => `[${parametersOf(index)}]: ${typeText(index.type)}`),
  ];
  return fields.length > 0 ? `{ ${fields.join('; ')} }` : '{}';
}

/** A member of a union. @param {Type} type @returns {string} */
const operandText = (type) =>
  type.type === 'reflection' && type.declaration.signatures ? `(${typeText(type)})` : typeText(type);

/**
 * TypeDoc prints the methods of a literal as `any`, and omits the dots of rest parameters and the parentheses of functions.
 * @param {Type | undefined} type @returns {string}
 */
function rawText(type) {
  if (type?.type === 'reflection') return literalText(type.declaration);
  if (type?.type === 'union') return type.types.map(operandText).join(' | ');
  return (type ? partsOf(type) : []).reduce((text, part) => text.replace(String(part), () => rawText(part)), String(type));
}

/** @param {Type | undefined} type @returns {string} */
export function typeText(type) {
  return rawText(type)
    .replaceAll('"', "'")
    .replaceAll(/<ArrayBuffer(?:Like)?>/g, '')
    .replaceAll('string | number | symbol', 'PropertyKey');
}

/** Breaks a long line after separators. @param {string} line */
const wrapped = (line) => line.replaceAll(new RegExp(`(.{1,${LINE_LENGTH}})(?:$|(?<=[;=|&]) )`, 'g'), '$1\n  ').trimEnd();

/** @param {Declaration | Signature} generic */
export function typeParameters({ typeParameters = [] }) {
  const names = typeParameters.map(({ name, type }) =>
    type && !isComputed(type) ? `${name} extends ${typeText(type)}` : name,
  );
  return names.length > 0 ? `<${names.join(', ')}>` : '';
}

/** @param {string} name @param {Signature} signature */
export function signatureText(name, signature) {
  const parameters = parametersOf(signature);
  const start = `${name}${typeParameters(signature)}(`;
  const end = signature.kind === Kind.ConstructorSignature ? ')' : `): ${typeText(signature.type)}`;
  const line = start + parameters.join(', ') + end;
  return line.length <= LINE_LENGTH || parameters.length === 0
    ? line
    : `${start}\n  ${parameters.join(',\n  ')}\n${wrapped(end)}`;
}

/** The definition of a type alias or a constant. @param {Declaration} declaration */
export function definitionText(declaration) {
  const { kind, name, type } = declaration;
  const start = kind === Kind.Variable ? `const ${name}:` : `type ${name}${typeParameters(declaration)} =`;
  const line = `${start} ${typeText(type)}`;
  if (line.length <= LINE_LENGTH) return line;
  const hasObjects = type?.type === 'union' && type.types.some((part) => part.type === 'reflection');
  if (hasObjects) return [start, ...type.types.map(operandText)].join('\n  | ');
  return wrapped(line);
}
