// Reads configuration files in JSON.
import { FileError } from './file-error.js';
import { findSyntaxError, type JsonSyntaxError } from './json-syntax.js';
import { countNewlines, decodeText, stripCodeFence } from './text.js';

/** Decodes and parses a whole file as `JSON.parse` does. @throws FileError */
export function parseJsonFile(bytes: Uint8Array): unknown {
  const text = stripCodeFence(decodeText(bytes));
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
