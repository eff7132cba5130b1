// Refuses texts that UTF-8 cannot hold: those with half of a surrogate pair, as a text has that was cut within an emoji. UTF-8 would have the same
// character for all such halves.

export class HalfPairError extends Error {}

/** @throws HalfPairError for a text with half of a surrogate pair */
export function refuseHalfPairs(text: string): void {
  if (text.isWellFormed()) return;
  const before = [...text.slice(0, text.search(/\p{Cs}/u))].slice(-20).join('');
  throw new HalfPairError(`A string contains a lone surrogate, which is not valid Unicode, after ${JSON.stringify(before)}`);
}
