import { fromFieldText, toFieldText } from '../../../data/field-text.js';

/** The string in a field. A pasted control character becomes its placeholder at once, and the caret stays behind it. */
export function typedText(field: HTMLInputElement | HTMLTextAreaElement): string {
  const isOneLine = field instanceof HTMLInputElement;
  const text = fromFieldText(field.value);
  const shown = toFieldText(text, isOneLine);
  if (shown !== field.value) {
    const caret = toFieldText(fromFieldText(field.value.slice(0, field.selectionEnd ?? undefined)), isOneLine).length;
    field.value = shown;
    field.setSelectionRange(caret, caret);
  }
  return text;
}
