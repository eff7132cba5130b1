// Turns any text into a name for a file or folder that means the same on every system. Windows and macOS take `Shop` and `shop`
// for one name, and Windows reserves some.

/** The folder of a database directory that holds the values. */
export const ENTRIES = 'entries';

const RESERVED = /^(con|prn|aux|nul|com\d|lpt\d)$/;
/** Systems take 255 bytes; one is for the mark of a file that is being written. */
const LENGTH_MAX = 254;

/** Whether Windows treats a name as a device, strips its end, or rejects one of its characters. */
export const isReserved = (name: string): boolean =>
  RESERVED.test(name.toLowerCase().replace(/ *\..*/, '')) || /[<>:"|?*]|[^ -\uffff]|[. ]$/.test(name);

export const differInCase = (one: string, other: string): boolean => one !== other && one.toLowerCase() === other.toLowerCase();

/** Whether this name, or one that differs from it only in case, can be too long to have its capitals escaped. */
export const mayKeepCapitals = (name: string): boolean => 3 * name.length > LENGTH_MAX;

const percent = (character: string): string => `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;

/** The name that earlier releases gave a text. */
export const plainNameOf = (text: string): string =>
  text === '' ? '%' : encodeURIComponent(text).replaceAll('.', '%2E').replaceAll('~', '%7E');

/** The name for a text: no separators, no `.` or `..`, no `~`, no capitals but in what stands for other characters. */
export function nameOf(text: string): string {
  const plain = plainNameOf(text);
  const name = plain.replace(/%..|[A-Z*]/g, (found) => (found.length === 1 ? percent(found) : found));
  // What fits only with its capitals keeps them.
  if (name.length > LENGTH_MAX) return plain;
  return RESERVED.test(name) ? percent(name.charAt(0)) + name.slice(1) : name;
}

/** The text that a name says, be it a name of an earlier release; undefined for what others have put there. */
export function textOf(name: string): string | undefined {
  try {
    const text = name === '%' ? '' : decodeURIComponent(name);
    return [nameOf(text), plainNameOf(text)].includes(name) ? text : undefined;
  } catch {
    return undefined;
  }
}
