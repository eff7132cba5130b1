// Refuses texts that UTF-8 cannot hold: those with half of a surrogate pair, as a text has that was cut within an emoji. UTF-8 would have the same
// character for all such halves.

export class HalfPairError extends Error {}

/** @throws HalfPairError for a text with half of a surrogate pair. */
export function refuseHalfPairs(text: string): void {
  if (text.isWellFormed()) return;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0xd800 || unit > 0xdfff) continue;
    const next = text.charCodeAt(i + 1);
    if (unit > 0xdbff || !(next >= 0xdc00 && next <= 0xdfff)) {
      const before = [...text.slice(0, i)].slice(-20).join('');
      throw new HalfPairError(
        `A string contains a lone surrogate, which is not valid Unicode, after ${JSON.stringify(before)}`,
      );
    }
    i++;
  }
}
