// The access keys of a Snowglobe server. They have a variable, because other users can see arguments, and AWS's variables may be those of
// the archive's bucket. No message shows a key.
import { UsageError } from './usage.js';

const VARIABLE = 'SNOWGLOBE_ACCESS_KEY';
/** Names that suggest themselves, as from AWS's variables. */
const MISNAMED = [`${VARIABLE}_ID`, `${VARIABLE}S`, 'SNOWGLOBE_SECRET_ACCESS_KEY'];

export type AccessKey = [id: string, secret: string];

/** Parses `ID:SECRET`. @throws UsageError */
function parseAccessKey(text: string, origin = '--access-key'): AccessKey {
  const colon = text.indexOf(':');
  if (colon < 1 || colon === text.length - 1) throw new UsageError(`${origin} must be ID:SECRET`);
  return [text.slice(0, colon), text.slice(colon + 1)];
}

/** The keys of --access-key, or else of the environment. @throws UsageError */
export function readAccessKeys(flags: string | string[] | undefined): AccessKey[] | undefined {
  if (flags !== undefined) return [flags].flat().map((flag) => parseAccessKey(flag));
  const text = process.env[VARIABLE]?.trim();
  const misnamed = text === undefined ? MISNAMED.find((name) => name in process.env) : undefined;
  if (misnamed !== undefined)
    throw new UsageError(`${misnamed} is not a variable of Snowglobe: set ${VARIABLE} to ID:SECRET instead`);
  // A secret that failed to load must not result in an open server.
  if (text === '') throw new UsageError(`${VARIABLE} is empty: set it to ID:SECRET, or unset it`);
  return text?.split(/\s*[,\n]\s*/).map((key) => parseAccessKey(key, `Each key in ${VARIABLE}`));
}
