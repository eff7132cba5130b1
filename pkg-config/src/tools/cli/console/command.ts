// `snowglobe console`: serves the console for a directory or any DynamoDB endpoint until the process is stopped.
import { parseArgs } from 'node:util';
import { EndpointClient, endpointFromEnvironment } from '../client.js';
import { DataDirectory, dataOptions, nameHelp } from '../data-directory.js';
import { accessTopic, directoryTopic, endpointTopic } from '../help-topics.js';
import { keyHelp } from '../keys.js';
import { bundledConsole, consoleFiles } from '../listener/console-files.js';
import { startServer } from '../listener/server.js';
import { integer, UsageError } from '../usage.js';
import { LocalUpstream } from './local-upstream.js';
import { ConsoleProxy } from './proxy.js';
import { Upstream } from './upstream.js';

const help = `Usage: snowglobe console --endpoint URL [options]
       snowglobe console --data DIR [options]

Open the console on a directory or any DynamoDB endpoint.

  --endpoint URL          the endpoint, such as http://127.0.0.1:8787/acme, or 'aws' (default AWS_ENDPOINT_URL)
  --access-key ID:SECRET  sign with this key (default $SNOWGLOBE_ACCESS_KEY, or the AWS credentials)
  --region NAME           region used to sign requests (default AWS_REGION)
  --data DIR              instead of an endpoint: the database in this directory
  --name NAME             ${nameHelp}
  --key-file FILE         ${keyHelp}
  --write                 allow changes; otherwise only reads are forwarded
  --port N                port on 127.0.0.1 (default: any free port)

It prints a URL with a random token. The credentials stay in this process.

${directoryTopic}
${endpointTopic}
${accessTopic}`;

const options = {
  ...dataOptions,
  endpoint: { type: 'string' },
  'access-key': { type: 'string' },
  region: { type: 'string' },
  write: { type: 'boolean', default: false },
  port: { type: 'string', default: '0' },
  help: { type: 'boolean', short: 'h' },
} as const;

export async function consoleCommand(args: string[]): Promise<void> {
  const { values } = parseArgs({ args, options });
  if (values.help) return void process.stdout.write(help);
  const port = integer('--port', values.port, 65_535);
  const address = values.endpoint ?? endpointFromEnvironment();
  if ((values.data ?? address) === undefined) throw new UsageError('Either --data DIR or --endpoint URL is required');
  const folder = bundledConsole();
  if (folder === undefined) throw new Error('This build of the package has no console');
  const directory = await DataDirectory.open(values);
  const upstream = directory
    ? new LocalUpstream(directory)
    : new Upstream(await EndpointClient.open('--endpoint', address!, values.region, values['access-key']));
  const proxy = new ConsoleProxy(upstream, await consoleFiles(folder), !values.write);
  const { url } = await startServer({ port }, () => proxy);
  const obstacle = await proxy.writeObstacle();
  const requested = values.write ? 'with write access.' : 'read-only (--write allows changes).';
  const access = obstacle === undefined ? requested : `read-only. ${obstacle}`;
  console.log(`Open ${url}/#token=${proxy.token}\nIt shows ${upstream.describe().endpoint}, ${access}`);
  // The proxy has no state to save.
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => process.exit());
}
