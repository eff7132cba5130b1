// Words the advice of the archive's errors for the command line.
import { type Loss, lostDatabase } from '../../../deployments/archive/advice.js';

/** How this command was started: a project's installation is not on the PATH. */
export const program = (): string[] => (process.argv[1]?.includes('node_modules') ? ['npx', 'snowglobe'] : ['snowglobe']);

interface ServeFlags {
  readonly archive: { readonly location: string } | undefined;
  readonly keyFile: string | undefined;
}

/** Any other error is returned as it is. */
export function withServeFlags(error: Error & { loss?: Loss }, { archive, keyFile }: ServeFlags): Error {
  const loss = error?.loss;
  if (loss === undefined || archive === undefined) return error;
  return lostDatabase({
    ...loss,
    program: program(),
    location: loss.location ?? { archive: archive.location },
    keyFile,
    hasFlags: true,
  });
}
