/** The option of `readItems` that resolves an ambiguous file. */
export type Remedy = 'columns' | 'decimal' | 'types' | 'nullText' | 'spaces' | 'encoding' | 'utf16';

/** Invalid input in a file. The message has the line (if there is one), the cause and, if known, the fix. */
export class FileError extends Error {
  override readonly name = 'FileError';

  constructor(
    readonly line: number | undefined,
    readonly reason: string,
    readonly remedy?: Remedy,
    advice?: string,
    /** The CSV column that the remedy applies to. */
    readonly column?: string,
  ) {
    super(`${line === undefined ? '' : `line ${line}: `}${reason}${advice === undefined ? '' : `. ${advice}`}`);
  }
}

/** A compressed file fails its checksum. Unlike other errors, this casts doubt on the data that was read before it. */
export class ChecksumError extends FileError {
  constructor(format: string) {
    super(undefined, `invalid ${format} data: the checksum does not match, so the file is damaged`);
  }
}
