// The text of an editor's field. A field drops or changes line ends, and cannot show control characters, so those appear as placeholders:
// `‹CR›`, `‹U+202E›`. Every string has such a text and every text is a string, so a field needs no mode, and has no invalid state.
import { visible } from './plain-json.js';

const PLACEHOLDER = /‹(CR|LF|U\+[\dA-F]{4})›/g;
/** The characters that may need a placeholder. One is the bracket of a literal text that resembles a placeholder. */
const CANDIDATE = new RegExp(`[\\p{Cc}\\p{Cf}\\p{Cs}]|(?=${PLACEHOLDER.source})‹`, 'gu');

/** `isOneLine` is for an `<input>`, which drops line feeds too. */
export function toFieldText(text: string, isOneLine = false): string {
  return text.replace(CANDIDATE, (character) => {
    if (character === '\r') return '‹CR›';
    if (character === '\n') return isOneLine ? '‹LF›' : character;
    if (visible(character) === character && !/‹|\p{Cs}/u.test(character)) return character;
    return `‹U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}›`;
  });
}

export function fromFieldText(shown: string): string {
  return shown.replace(PLACEHOLDER, (_, name: string) => {
    if (name === 'CR') return '\r';
    return name === 'LF' ? '\n' : String.fromCharCode(Number.parseInt(name.slice(2), 16));
  });
}

export function firstPlaceholder(shown: string): string | undefined {
  return shown.match(PLACEHOLDER)?.[0];
}
