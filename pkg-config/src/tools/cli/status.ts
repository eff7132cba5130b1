// `snowglobe status`: the health of a server or a directory.
import { parseArgs } from 'node:util';
import type { DatabaseStatus, ResourceUsage, ShardStatus } from '../../api/status/types.js';
import { sizeOf } from '../../base/formats/sizes.js';
import { EndpointClient, endpointFromEnvironment, parseBody, reasonOf, responseError } from './client.js';
import { DataDirectory, dataOptions, nameHelp } from './data-directory.js';
import { accessTopic, directoryTopic } from './help-topics.js';
import { keyHelp } from './keys.js';

const DEFAULT_ENDPOINT = 'http://127.0.0.1:8000';
/** Longer than the server's own checks. */
const TIMEOUT_MS = 20_000;
const FILES_ONLY =
  "This is the status of a read-only opening. It omits the archive and a running application's problems, which need --endpoint, or followers and write permission.";

const help = `Usage: snowglobe status [options]

Show the health of a server or a directory.

  --endpoint URL          the server (default AWS_ENDPOINT_URL, or ${DEFAULT_ENDPOINT})
  --access-key ID:SECRET  sign with this key (default $SNOWGLOBE_ACCESS_KEY, or the AWS credentials)
  --region NAME           region used to sign the request (default AWS_REGION)
  --data DIR              instead of an endpoint: the database in this directory
  --name NAME             ${nameHelp}
  --key-file FILE         ${keyHelp}
  --json                  print the result of db.status() as JSON

It exits with code 1 if the database has a problem, or the server does not respond.

--data shows an application's problems and its archive only if the application uses followers.
Otherwise the command opens the database read-only, reports on that instance, and says so.

${directoryTopic}
${accessTopic}`;

const options = {
  ...dataOptions,
  endpoint: { type: 'string' },
  'access-key': { type: 'string' },
  region: { type: 'string' },
  json: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const;

export async function showStatus(args: string[]): Promise<void> {
  const { values } = parseArgs({ args, options });
  if (values.help) return void process.stdout.write(help);
  const endpoint = values.endpoint ?? endpointFromEnvironment() ?? DEFAULT_ENDPOINT;
  const directory = await DataDirectory.open(values);
  let isFilesOnly = false;
  const status = directory
    ? await directory
        .run(async (db) => {
          const outage = await directory.outage();
          isFilesOnly = outage === undefined && !(await directory.isFollower());
          return outage ?? db.status();
        })
        .finally(() => directory.close())
    : await fetchStatus(await EndpointClient.open('--endpoint', endpoint, values.region, values['access-key']));
  console.log(values.json ? JSON.stringify(status, undefined, 2) : statusLines(status).join('\n'));
  if (isFilesOnly && values.json) console.error(FILES_ONLY);
  else if (isFilesOnly) console.log(`\n${FILES_ONLY}`);
  if (status.state !== 'ok') process.exitCode = 1;
}

async function fetchStatus(client: EndpointClient): Promise<DatabaseStatus> {
  const { origin } = client.url;
  const response = await client.post(client.statusUrl, '', AbortSignal.timeout(TIMEOUT_MS)).catch((error) => {
    throw new Error(`${origin} is unreachable: ${reasonOf(error)}`);
  });
  const text = await response.text();
  const body = parseBody(text);
  if (response.ok && Array.isArray(body?.['shards'])) return body as unknown as DatabaseStatus;
  const { name, message } = responseError(text, response.status);
  if (response.status === 401 || /UnrecognizedClient|InvalidSignature/.test(name))
    throw new Error(`${origin} requires a valid access key: set SNOWGLOBE_ACCESS_KEY or --access-key to ID:SECRET`);
  throw new Error(`${origin} reports no status. Is it a current Snowglobe endpoint? ${message}`);
}

const usage = ({ usedBytes, limitBytes, isFull }: ResourceUsage): string =>
  `${sizeOf(usedBytes)}${limitBytes === undefined ? '' : ` of ${sizeOf(limitBytes)}`}${isFull ? ' (full)' : ''}`;

const age = (ms: number): string => `${Number((ms / 1000).toFixed(1))} s`;

const period = ({ from, to }: { from: number; to: number }): string =>
  `${new Date(from).toISOString()} to ${new Date(to).toISOString()}`;

/** A row without a value is left out. */
type Row = readonly [label: string, value: string | undefined];

function shardRows({ name, storedBytes, space, memory, oldestMs, archive, jobs = [] }: ShardStatus): Row[] {
  return [
    ['Database', name],
    ['Stored', storedBytes === undefined ? undefined : sizeOf(storedBytes)],
    ['Space', space?.limitBytes === undefined ? undefined : usage(space)],
    ['Memory', memory && usage(memory)],
    ['Stream lag', oldestMs && age(oldestMs.streamRecord)],
    ['Archive lag', archive && `${age(oldestMs!.unshippedCommit)}, ${sizeOf(archive.unshippedBytes)}`],
    ...jobs.map(({ kind, table, index, state }): Row => ['Job', `${kind} of ${table}${index ? `/${index}` : ''}: ${state}`]),
  ];
}

function statusLines({ state, problems, shards, archive }: DatabaseStatus): string[] {
  const rows: Row[] = [
    ['State', state],
    ...shards.flatMap(shardRows),
    ['Restorable', archive && period(archive)],
    ['Checked', archive && new Date(archive.checkedAt).toISOString()],
    ...(archive?.gaps ?? []).map((gap): Row => ['Gap', period(gap)]),
  ];
  return [
    ...rows.flatMap(([label, value]) => (value === undefined ? [] : label.padEnd(13) + value)),
    ...problems.flatMap(({ severity, code, message, action }) => ['', `${severity} (${code}): ${message}`, `  ${action}.`]),
  ];
}
