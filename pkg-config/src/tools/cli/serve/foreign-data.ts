// Recognizes the data of other emulators in a `--data` directory, which would otherwise look like an empty database.
import { open, readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';

const SQLITE_HEADER = 'SQLite format 3\0';
/** The shared database, or `KEY_REGION.db`. */
const DYNAMODB_LOCAL_NAME = /^(?:shared-local-instance|.+_.+)\.db$/;

/** @throws Error if the path is one of DynamoDB Local's files instead of a directory */
export async function foreignDataWarnings(directory: string): Promise<string[]> {
  if (await isDynamoDbLocalFile(directory)) throw new Error(dynamoDbLocalAdvice([directory]));
  // Opening the database reports a directory that cannot be read.
  const names = await readdir(directory).catch(() => []);
  const files: string[] = [];
  for (const path of names.sort().map((name) => join(directory, name))) if (await isDynamoDbLocalFile(path)) files.push(path);
  const isLevelDb = names.some((name) => name === 'CURRENT') && names.some((name) => /^MANIFEST-\d+$/.test(name));
  return [
    ...(files.length > 0 ? [dynamoDbLocalAdvice(files)] : []),
    ...(isLevelDb ? [advice(`${directory} contains a LevelDB database, probably of dynalite`, 'dynalite')] : []),
  ];
}

function dynamoDbLocalAdvice(files: readonly string[]): string {
  const text = advice(
    `${files.join(', ')} ${files.length === 1 ? 'is a data file' : 'are data files'} of DynamoDB Local`,
    'DynamoDB Local',
  );
  const areShared = files.every((file) => !basename(file).includes('_'));
  return areShared
    ? text
    : `${text}\nFor KEY_REGION.db, set AWS_ACCESS_KEY_ID=KEY and any AWS_SECRET_ACCESS_KEY, and add --region REGION.`;
}

function advice(finding: string, emulator: string): string {
  return (
    `${finding}, which Snowglobe does not read. To copy the tables, stop this server, run ${emulator} on that data, and run:\n` +
    "  snowglobe copy '*' --from http://127.0.0.1:PORT --data NEW_DIR"
  );
}

async function isDynamoDbLocalFile(path: string): Promise<boolean> {
  if (!DYNAMODB_LOCAL_NAME.test(basename(path))) return false;
  try {
    const file = await open(path);
    const { buffer } = await file.read(Buffer.alloc(SQLITE_HEADER.length)).finally(() => file.close());
    return buffer.toString('latin1') === SQLITE_HEADER;
  } catch {
    return false;
  }
}
