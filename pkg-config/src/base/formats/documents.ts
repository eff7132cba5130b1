// Reads the documents in a template file, in JSON or YAML.
import { FileError } from './file-error.js';
import { withLine, withoutComments } from './json-file.js';
import { JsonSplitter } from './json-splitter.js';
import { findSyntaxError } from './json-syntax.js';
import { stripCodeFence } from './text.js';
import { findJsonDuplicates, type OnDuplicate, parseYaml, YAML_CHARACTERS_MAX } from './yaml.js';

/** Parses YAML documents, or one or more JSON values with optional comments. @throws FileError */
export function parseDocuments(source: string, onDuplicate?: OnDuplicate): unknown[] {
  const text = stripCodeFence(source);
  if (!/^\s*(?:[{[]|\/[/*])/.test(text)) return parseYaml(text, onDuplicate);
  // A longer file was written by a program.
  if (onDuplicate !== undefined && text.length <= YAML_CHARACTERS_MAX) findJsonDuplicates(withoutComments(text), onDuplicate);
  try {
    const value: unknown = JSON.parse(text);
    return [value];
  } catch {
    return parseEditedJson(text);
  }
}

function parseEditedJson(text: string): unknown[] {
  // YAML would silently read a comment as part of the next key.
  const json = withoutComments(text);
  try {
    const splitter = new JsonSplitter();
    return [...splitter.push(json), ...splitter.end()].map((value) => JSON.parse(value.text) as unknown);
  } catch (error) {
    if (!(error instanceof FileError || error instanceof SyntaxError)) throw error;
    if (json.length > YAML_CHARACTERS_MAX) throw withLine(findSyntaxError(json), json, 1);
    // YAML may start with a bracket too, and it allows trailing commas.
    return parseYaml(json);
  }
}
