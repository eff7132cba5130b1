/** Escapes control and bidirectional formatting characters as JSON does (`\u202E`). Applied to JSON, it does not change the value. */
export function visible(text: string): string {
  return text.replace(
    /\p{Bidi_Control}|(?![\t\n\r])\p{Cc}/gu,
    (character) => `\\u${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`,
  );
}
