// The documented flags of DynamoDB Local and dynalite, so that their command lines work with `snowglobe serve`.
import type { TableDelays } from '../../server/table-delays.js';
import { integer, UsageError, withoutSingleDashNames } from '../usage.js';

export const emulatorHelp = `The flags of other emulators are accepted too:

  DynamoDB Local  -port N, -dbPath DIR, -inMemory, -sharedDb, -cors ORIGINS, -delayTransientStatuses,
                  -optimizeDbBeforeStartup, -disableTelemetry, -help, -version
  dynalite        --path DIR, --createTableMs N, --updateTableMs N, --deleteTableMs N
`;

/** The options that have no counterpart among those of `snowglobe serve`. */
export const emulatorOptions = {
  sharedDb: { type: 'boolean' },
  optimizeDbBeforeStartup: { type: 'boolean' },
  disableTelemetry: { type: 'boolean' },
  // The command of DynamoDB Local's container image begins with `-jar DynamoDBLocal.jar`.
  jar: { type: 'string' },
  createTableMs: { type: 'string' },
  updateTableMs: { type: 'string' },
  deleteTableMs: { type: 'string' },
  maxItemSizeKb: { type: 'string' },
  ssl: { type: 'boolean' },
} as const;

const ALIASES: ReadonlyMap<string, string> = new Map([
  ...Object.entries({ dbPath: '--data', inMemory: '--memory', delayTransientStatuses: '--transient-states' }).flatMap(
    ([name, option]) => [[`-${name}`, option] as const, [`--${name}`, option] as const],
  ),
  ...['port', 'cors', 'help', 'version', 'sharedDb', 'optimizeDbBeforeStartup', 'disableTelemetry', 'jar'].map(
    (name) => [`-${name}`, `--${name}`] as const,
  ),
  ['--path', '--data'],
]);

/** System properties and heap sizes, which precede `-jar`. */
const JVM_OPTION = /^-(?:D\w+(?:\.\w+)+=.*|Xm[sx]\d+[kmg]?)$/i;

/** The flags that show a command line of DynamoDB Local, except those that choose its storage. */
const DYNAMODB_LOCAL_FLAG =
  /^(?:-port|-cors|--?(?:sharedDb|delayTransientStatuses|optimizeDbBeforeStartup|disableTelemetry|jar))(?==|$)/;

/** The first flag of DynamoDB Local, which stores its data by default. */
export function dynamoDbLocalFlag(args: readonly string[]): string | undefined {
  return args.map((arg) => DYNAMODB_LOCAL_FLAG.exec(arg)?.[0]).find((flag) => flag !== undefined);
}

/** Calls `parse` with the options that the flags stand for. Its errors name the flags as they were given. */
export function withEmulatorFlags<Result>(args: readonly string[], parse: (args: string[]) => Result): Result {
  const spellings = new Map<string, string>();
  const translated = args.flatMap((arg, at) => {
    if (JVM_OPTION.test(arg)) return [];
    if (args[at - 1] === '-cors' && !arg.startsWith('-')) return [originsOf(arg)];
    const [flag = ''] = arg.split('=', 1);
    const option = ALIASES.get(flag);
    if (option === undefined) return [arg];
    spellings.set(option, flag);
    const value = arg.slice(flag.length + 1);
    return [arg === flag ? option : `${option}=${flag === '-cors' ? originsOf(value) : value}`];
  });
  try {
    return parse(withoutSingleDashNames(translated));
  } catch (error) {
    if (error instanceof Error) error.message = error.message.replace(/--[\w-]+/g, (option) => spellings.get(option) ?? option);
    throw error;
  }
}

/** DynamoDB Local's `-cors` is documented to take domains. A domain stands for both of its origins. */
function originsOf(list: string): string {
  const origins = list.split(',').map((entry) => entry.trim());
  return origins.map((entry) => (/^[\w.-]+(?::\d+)?$/.test(entry) ? `http://${entry},https://${entry}` : entry)).join(',');
}

/** @throws UsageError for the options that Snowglobe cannot honour */
export function checkDynaliteOptions({ ssl, maxItemSizeKb = '400' }: { ssl?: boolean; maxItemSizeKb?: string }): void {
  if (ssl === true)
    throw new UsageError('--ssl is not supported: use an http:// endpoint, or terminate TLS in a reverse proxy');
  if (maxItemSizeKb !== '400') throw new UsageError('--maxItemSizeKb must be 400: as on AWS, the item size limit is fixed');
}

/** Undefined if there is no delay. */
export function tableDelaysOf(
  values: Partial<Record<'createTableMs' | 'updateTableMs' | 'deleteTableMs', string>>,
): TableDelays | undefined {
  const delay = (name: keyof typeof values): number => integer(`--${name}`, values[name] ?? '0', 86_400_000);
  const delays = {
    CreateTable: delay('createTableMs'),
    UpdateTable: delay('updateTableMs'),
    DeleteTable: delay('deleteTableMs'),
  };
  return Object.values(delays).some((ms) => ms > 0) ? delays : undefined;
}
