// Reads configuration files in JSON.
import { FileError } from './file-error.js';
import { findSyntaxError, type JsonSyntaxError } from './json-syntax.js';
import { countNewlines, decodeText, stripCodeFence } from './text.js';

/** Matches strings too, so that their content is skipped. The slashes of an unquoted URL do not start a comment. */
const STRINGS_AND_COMMENTS = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"?|'[^'\n]*'|(?<![^\s,{}[\]"\d])(\/\/.*|\/\*[\s\S]*?(?:\*\/|$))/g;

const STRINGS_AND_TRAILING_COMMAS = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"?|,(?<![,[{]\s*,)(?=\s*[}\]])/g;

/** Line breaks stay, for the line numbers of errors. */
export function withoutComments(text: string): string {
  return text.replace(STRINGS_AND_COMMENTS, (token, comment?: string) => comment?.replace(/.+/g, ' ') ?? token);
}

/** Decodes and parses a whole file, which may have comments and trailing commas. @throws FileError */
export function parseJsonFile(bytes: Uint8Array): unknown {
  const edited = withoutComments(stripCodeFence(decodeText(bytes)));
  const text = edited.replace(STRINGS_AND_TRAILING_COMMAS, (token) => (token === ',' ? ' ' : token));
  try {
    return JSON.parse(text);
  } catch {
    throw withLine(findSyntaxError(text), text, 1);
  }
}

/** Converts a syntax error in `text`, which starts in `firstLine` of its file. */
export function withLine({ message, offset }: JsonSyntaxError, text: string, firstLine: number): FileError {
  return new FileError(firstLine + countNewlines(text.slice(0, offset)), message);
}
