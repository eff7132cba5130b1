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
import { FileError } from './file-error.js';

/** Expands the short form of an intrinsic function. */
function expand(tag: string, argument: unknown): Record<string, unknown> {
  const name = tag.slice(1);
  return { [name === 'Ref' || name === 'Condition' ? name : `Fn::${name}`]: argument };
}

const shortForm = { matchByTagPrefix: true, identify: () => false };

interface Tagged<Content> {
  readonly tag: string;
  readonly content: Content;
}

// All scalars stay strings: account ids keep their leading zeros, and versions that look like dates are not converted.
const schema = FAILSAFE_SCHEMA.withTags(
  mergeTag,
  defineScalarTag('!', { ...shortForm, resolve: (text, _, tag) => expand(tag, text) }),
  defineSequenceTag('!', {
    ...shortForm,
    create: (tag): Tagged<unknown[]> => ({ tag, content: [] }),
    addItem: ({ content }, element) => {
      content.push(element);
    },
    finalize: ({ tag, content }) => expand(tag, content),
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
    finalize: ({ tag, content }) => expand(tag, Object.fromEntries(content)),
  }),
);

/** The indentation, list markers and key of a line. Text copied from a web page has no-break spaces there, which YAML would read as content. */
const LINE_PREFIX = /^(?:-?[ \u00A0])*(?:[\w.:-]+:\u00A0+)?/gm;

/** Returns all documents in the text. @throws FileError */
export function parseYaml(text: string): unknown[] {
  try {
    return loadAll(
      text.replace(LINE_PREFIX, (prefix) => prefix.replaceAll('\u00A0', ' ')),
      { schema },
    );
  } catch (error) {
    if (!(error instanceof YAMLException) || error.mark === undefined || error.mark === null) throw error;
    throw new FileError(error.mark.line + 1, `invalid JSON or YAML: ${error.reason}`);
  }
}
