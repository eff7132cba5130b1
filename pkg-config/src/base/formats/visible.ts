/** Control characters other than tabs and line breaks, and bidirectional formatting characters. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for.
const INVISIBLE = /[\0-\x08\v\f\x0E-\x1F\x7F-\x9F\u061C\u200E\u200F\u202A-\u202E\u2066-\u2069]/;
const ALL_INVISIBLE = new RegExp(INVISIBLE, 'g');

export function hasInvisible(text: string): boolean {
  return INVISIBLE.test(text);
}

/** Escapes control and bidirectional formatting characters as JSON does (`\u202E`). Applied to JSON, it does not change the value. */
export function visible(text: string): string {
  return text.replace(
    ALL_INVISIBLE,
    (character) => `\\u${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`,
  );
}

/** The start of untrusted text, on one line, for a message. */
export function excerpt(text: string, length = 60): string {
  return visible(text.slice(0, length).replace(/[\t\n\r]+/g, ' ')) + (text.length > length ? '...' : '');
}
