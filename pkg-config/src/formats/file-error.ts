/** The option of `readItems` that says what a file leaves open. */
export type Remedy = 'columns' | 'decimal' | 'types' | 'encoding';

/** Something in a file that cannot be read: the message names the line, if it is about one, the cause, and what helps. */
export class FileError extends Error {
  override readonly name = 'FileError';

  constructor(
    readonly line: number | undefined,
    readonly reason: string,
    readonly remedy?: Remedy,
    advice?: string,
  ) {
    super(`${line === undefined ? '' : `line ${line}: `}${reason}${advice === undefined ? '' : `. ${advice}`}`);
  }
}
