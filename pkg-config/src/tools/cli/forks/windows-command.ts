// Starts batch files such as `npm.cmd`, which only cmd.exe can run. Node's option `shell` would let it interpret the arguments.
import { existsSync } from 'node:fs';
import { win32 } from 'node:path';
import { UsageError } from '../usage.js';

const EXTENSIONS = ['.com', '.exe', '.bat', '.cmd'];

/** The command that runs a batch file, to be spawned with `windowsVerbatimArguments`. Undefined for any other program. */
export function batchCommand(
  [program = '', ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
  exists: (path: string) => boolean = existsSync,
): string[] | undefined {
  // Unlike `process.env`, a copy of it is case-sensitive.
  const variable = (name: string) => Object.entries(env).find(([key]) => key.toUpperCase() === name)?.[1];
  const searched = /[\\/:]/.test(program) ? [] : (variable('PATH') ?? '').replaceAll('"', '').split(';');
  const suffixes = EXTENSIONS.includes(win32.extname(program).toLowerCase()) ? [''] : EXTENSIONS;
  const candidates = ['.', ...searched].flatMap((folder) => suffixes.map((suffix) => win32.resolve(folder, program + suffix)));
  const file = candidates.find((path) => exists(path));
  if (file === undefined || !/\.(?:bat|cmd)$/i.test(file)) return undefined;
  if (args.some((argument) => /[\r\n]/.test(argument))) {
    throw new UsageError(`Cannot run '${program}': an argument of a batch file cannot contain a line break`);
  }
  return [variable('COMSPEC') ?? 'cmd.exe', '/d', '/e:on', '/v:off', '/s', '/c', `"${[file, ...args].map(quoted).join(' ')}"`];
}

/**
 * Quotes are doubled, so the text stays within quotes, also when the batch file passes it on. `%` has no escape. An expansion that is
 * always empty follows it instead, so that it starts no variable name. Rust's standard library uses the same technique.
 */
function quoted(text: string): string {
  if (/^[\w./:@+-]+$/.test(text)) return text;
  return `"${text.replace(/(\\*)("|$)/g, '$1$1$2$2').replaceAll('%', '%%cd:~,%')}"`;
}
