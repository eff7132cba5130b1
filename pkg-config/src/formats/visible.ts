/**
 * A text that reads as it is stored: characters that hide themselves, or turn what stands beside them, are written as JSON writes them
 * (`\u202E`), so that a text in JSON stays the same text.
 */
export function visible(text: string): string {
  return text.replace(
    /\p{Bidi_Control}|(?![\t\n\r])\p{Cc}/gu,
    (character) => `\\u${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`,
  );
}
