// Reads YAML, with the short forms of CloudFormation: `!GetAtt a.b` is `{ "Fn::GetAtt": "a.b" }`.
import {
  defineMappingTag,
  defineScalarTag,
  defineSequenceTag,
  FAILSAFE_SCHEMA,
  loadAll,
  mergeTag,
  YAMLException,
} from 'js-yaml';

/** The long form of a function's short form. */
function long(tag: string, argument: unknown): Record<string, unknown> {
  const name = tag.slice(1);
  return { [name === 'Ref' || name === 'Condition' ? name : `Fn::${name}`]: argument };
}

const shortForm = { matchByTagPrefix: true, identify: () => false };

interface Tagged<Content> {
  readonly tag: string;
  readonly content: Content;
}

// All other values stay texts: account numbers keep their zeros, and versions that look like dates are none.
const schema = FAILSAFE_SCHEMA.withTags(
  mergeTag,
  defineScalarTag('!', { ...shortForm, resolve: (text, _, tag) => long(tag, text) }),
  defineSequenceTag('!', {
    ...shortForm,
    create: (tag): Tagged<unknown[]> => ({ tag, content: [] }),
    addItem: ({ content }, member) => {
      content.push(member);
    },
    finalize: ({ tag, content }) => long(tag, content),
  }),
  defineMappingTag('!', {
    ...shortForm,
    create: (tag): Tagged<Map<unknown, unknown>> => ({ tag, content: new Map() }),
    addPair: ({ content }, key, value) => {
      content.set(key, value);
      return '';
    },
    has: ({ content }, key) => content.has(key),
    keys: (result) => Object.keys(result),
    get: (result, key) => result[String(key)],
    finalize: ({ tag, content }) => long(tag, Object.fromEntries(content)),
  }),
);

/** The documents of a text in YAML. @throws Error that names the line */
export function readYaml(text: string): unknown[] {
  try {
    return loadAll(text, { schema });
  } catch (error) {
    if (!(error instanceof YAMLException) || error.mark === undefined || error.mark === null) throw error;
    throw new Error(`line ${error.mark.line + 1}: this is neither JSON nor YAML: ${error.reason}`);
  }
}
