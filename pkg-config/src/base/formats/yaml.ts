// Reads YAML, with the short forms of CloudFormation: `!GetAtt a.b` is `{ "Fn::GetAtt": "a.b" }`.
import {
  constructFromEvents,
  defineMappingTag,
  defineScalarTag,
  defineSequenceTag,
  EVENT_ID,
  type Event,
  FAILSAFE_SCHEMA,
  mergeTag,
  nullCoreTag,
  parseEvents,
  YAMLException,
} from 'js-yaml';
import { FileError } from './file-error.js';
import { countNewlines } from './text.js';
import { indentContinuations } from './yaml-indentation.js';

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

// Scalars other than null stay strings: account ids keep their leading zeros, and versions that look like dates are not converted.
const schema = FAILSAFE_SCHEMA.withTags(
  mergeTag,
  nullCoreTag,
  ...['bool', 'int', 'float', 'timestamp', 'binary'].map((type) =>
    defineScalarTag(`tag:yaml.org,2002:${type}`, { identify: () => false, resolve: (text) => text }),
  ),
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

/** The parser's events take many times the memory of the text. CloudFormation allows 1 MB. */
export const YAML_CHARACTERS_MAX = 4 * 2 ** 20;
/** The limit on what aliases add to a document. Each value counts as its length plus `VALUE_CHARACTERS`. */
const ALIAS_CHARACTERS_MAX = 4 * 2 ** 20;
const VALUE_CHARACTERS = 8;

/** Returns all documents in the text. Of duplicate keys the last one counts, as in CloudFormation. @throws FileError */
export function parseYaml(text: string, onDuplicate?: OnDuplicate): unknown[] {
  if (text.length > YAML_CHARACTERS_MAX) throw new FileError(undefined, 'the file exceeds the limit of 4 MB for YAML');
  try {
    const spaced = text.replace(LINE_PREFIX, (prefix) => prefix.replaceAll('\u00A0', ' '));
    const [source, events] = parseLeniently(spaced);
    checkAliases(source, events);
    if (onDuplicate !== undefined) findDuplicates(source, events, onDuplicate);
    // Merge keys need aliases to repeat anything, so they need no limit of their own.
    return constructFromEvents(events, { source, schema, json: true, maxTotalMergeKeys: -1 });
  } catch (error) {
    if (!(error instanceof YAMLException) || error.mark === undefined || error.mark === null) throw error;
    throw new FileError(error.mark.line + 1, `invalid JSON or YAML: ${error.reason}`);
  }
}

/** Receives a repeated key, and the text of the value that it replaces. Counting lines is slow, so it is done on demand. */
export type OnDuplicate = (key: string, line: () => number, lost: string) => void;

/** Bounds the time and the output for a file that consists of duplicates. */
const DUPLICATES_MAX = 1_000;

function findDuplicates(source: string, events: readonly Event[], onDuplicate: OnDuplicate): void {
  type Span = { start: number; end?: number };
  const open: { values: Map<string, Span> | undefined; nodes: number; last?: Span }[] = [];
  let found = 0;
  for (const event of events) {
    if (event.type === EVENT_ID.POP) {
      open.pop();
      continue;
    }
    const parent = open.at(-1);
    if (parent?.values !== undefined && parent.nodes++ % 2 === 0 && event.type === EVENT_ID.SCALAR) {
      const { valueStart, valueEnd } = event;
      const key = source.slice(valueStart, valueEnd);
      if (parent.last !== undefined) parent.last.end = valueStart;
      const lost = key === '<<' ? undefined : parent.values.get(key);
      if (lost !== undefined && found++ < DUPLICATES_MAX)
        onDuplicate(key, () => 1 + countNewlines(source.slice(0, valueStart)), source.slice(lost.start, lost.end));
      parent.last = { start: valueEnd };
      parent.values.set(key, parent.last);
    }
    if (event.type !== EVENT_ID.SCALAR && event.type !== EVENT_ID.ALIAS)
      open.push({ values: event.type === EVENT_ID.MAPPING ? new Map() : undefined, nodes: 0 });
  }
}

/** `JSON.parse` does not report them. */
export function findJsonDuplicates(text: string, onDuplicate: OnDuplicate): void {
  try {
    findDuplicates(text, parseEvents(text, {}), onDuplicate);
  } catch (error) {
    // YAML has a lower limit for nesting, and forbids consecutive values.
    if (!(error instanceof YAMLException)) throw error;
  }
}

function parseLeniently(text: string): [source: string, events: Event[]] {
  try {
    return [text, parseEvents(text, {})];
  } catch (error) {
    const isIndentation = error instanceof YAMLException && error.reason === 'deficient indentation';
    const indented = isIndentation ? indentContinuations(text, 2 * YAML_CHARACTERS_MAX) : undefined;
    if (indented === undefined) throw error;
    return [indented, parseEvents(indented, {})];
  }
}

/** Aliases share their value, so parsing is cheap, but every traversal of the result visits each occurrence. @throws FileError */
function checkAliases(source: string, events: readonly Event[]): void {
  /** The expanded size of each anchor's value. It is infinite until that value ends, since an alias inside it is circular. */
  const sizes = new Map<string, number>();
  const open: { anchor: string; start: number }[] = [];
  let [total, added] = [0, 0];
  for (const event of events) {
    const anchor = 'anchorStart' in event && event.anchorStart >= 0 ? source.slice(event.anchorStart, event.anchorEnd) : '';
    if (event.type === EVENT_ID.POP) {
      const ended = open.pop()!;
      sizes.set(ended.anchor, total - ended.start);
    } else if (event.type === EVENT_ID.ALIAS) {
      const size = sizes.get(anchor) ?? 0;
      total += size;
      added += size;
      if (added <= ALIAS_CHARACTERS_MAX) continue;
      const reason = size === Infinity ? `the alias *${anchor} is circular` : 'aliases expand to more than the limit of 4 MB';
      throw new FileError(1 + countNewlines(source.slice(0, event.anchorStart)), reason);
    } else if (event.type === EVENT_ID.SCALAR) {
      const size = VALUE_CHARACTERS + event.valueEnd - event.valueStart;
      sizes.set(anchor, size);
      total += size;
    } else {
      open.push({ anchor, start: total });
      sizes.set(anchor, Infinity);
      total += VALUE_CHARACTERS;
    }
  }
}
