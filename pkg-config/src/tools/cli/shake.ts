// `snowglobe shake`: runs a test command once for each run of `shake`, against a fork that it serves itself.
import { constants } from 'node:os';
import { parseArgs } from 'node:util';
import { Snowglobe } from 'snowglobe';
import { forkPath } from '../server/forks.js';
import type { Endpoint } from '../server/routes.js';
import { hasCredentials } from '../testing/endpoint.js';
import { settingsOf } from '../testing/options.js';
import { forCommand } from './forks/advice.js';
import type { Fork } from './forks/fork.js';
import { Forks } from './forks/forks.js';
import { TestProcesses } from './forks/test-process.js';
import { serve } from './listener/server.js';
import { Progress } from './progress.js';
import { assignment, count, integer, UsageError } from './usage.js';

const help = `Usage: snowglobe shake [options] -- COMMAND [ARGUMENTS]

Run a command repeatedly, each time on a fresh database and with different faults that can occur on AWS.
The command finds the database in AWS_ENDPOINT_URL_DYNAMODB. An exit code other than 0 is a failure.

  --template PATH         create tables from a template, such as CloudFormation or serverless.yml (repeatable)
  --parameter NAME=VALUE  set a template parameter (repeatable)
  --setup COMMAND         run this shell command once, after the templates, to write fixtures for all runs
  --faults A,B            the kinds of fault to inject (default extended)
  --seeds N               maximum number of runs, not counting those that shrink a failure
  --seed N                seed for all random choices (default 1)
  --plan JSON             run once with exactly these faults, as printed in a failure message
  --timeout SECONDS       kill and fail a run that makes no request for this long (default 60)
  -h, --help              show this help

The exit code is 1 if a run or the setup fails or no request is made, 2 if the program cannot start,
and 128 plus the signal if it is interrupted. For the kinds of fault, see docs/guide/testing-consistency.md.
`;

const NAME = 'shake';
const REGION = 'us-east-1';
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

type Command = NonNullable<ReturnType<typeof parse>>;

export async function shakeCommand(args: string[]): Promise<void> {
  const command = parse(args);
  if (command === undefined) return void process.stdout.write(help);
  const processes = new TestProcesses(command.timeoutSeconds);
  const endpointOf = (db: Snowglobe): Endpoint => ({
    describe: () => db.cluster.describe(),
    exchange: (request) => {
      processes.noteRequest();
      return db.httpEndpoint().exchange(request);
    },
  });
  const origin = await Snowglobe.open({ storage: 'memory', region: REGION, seed: command.options.seed });
  for (const template of command.templates) await origin.createFrom(template, { parameters: command.parameters });
  const forks = new Forks({ origin, max: 256, endpointOf });
  const server = await serve(origin.httpEndpoint(), { port: 0, forks });
  for (const signal of SIGNALS) process.on(signal, () => processes.interrupt(signal));
  try {
    const hasPassed = await search(command, forks.get(NAME), processes, environment(server.url + forkPath + NAME));
    process.exitCode = processes.signal === undefined ? Number(!hasPassed) : 128 + constants.signals[processes.signal];
  } finally {
    await Promise.all([server.stop(), forks.close()]);
    await origin.close();
  }
}

/** Prints the result, and returns whether the command has passed. */
async function search(command: Command, fork: Fork, processes: TestProcesses, env: NodeJS.ProcessEnv): Promise<boolean> {
  const isInterrupted = (): boolean => processes.signal !== undefined;
  if (command.setup !== undefined) {
    const { failure, output } = await processes.run(command.setup, env);
    if (isInterrupted()) return false;
    if (failure !== undefined) throw new Error(`The --setup command ${failure}\n${output}`.trimEnd());
  }
  const progress = new Progress('shake');
  let failedOutput = '';
  let step = await fork.shake(command.options);
  try {
    while ('run' in step && !isInterrupted()) {
      progress.show(step.run, undefined, 'run');
      const { failure, output } = await processes.run(command.program, env);
      if (isInterrupted()) return false;
      if (failure !== undefined) failedOutput = output.trimEnd();
      step = await fork.ran(failure && `The command ${failure}`);
    }
  } finally {
    progress.end();
  }
  if ('run' in step) return false;
  if (step.passed) {
    console.log(`passed ${count(step.runs, 'run')}`);
    for (const warning of step.warnings ?? []) console.error(`snowglobe: ${warning}`);
    if (step.untried > 0) console.error(`snowglobe: ${count(step.untried, 'fault')} not tried; raise or omit --seeds`);
    return true;
  }
  if (failedOutput !== '') console.error(`Output of the last failed run:\n${failedOutput}\n`);
  console.log(forCommand(step.message, `--seed ${step.seed} --plan '${JSON.stringify(step.plan)}'`));
  return false;
}

/** Directs AWS's SDKs to the endpoint. Existing credentials stay, because the command may need them for other services. */
function environment(endpoint: string): NodeJS.ProcessEnv {
  const { env } = process;
  const region = env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || REGION;
  return {
    ...env,
    AWS_ENDPOINT_URL_DYNAMODB: endpoint,
    AWS_ENDPOINT_URL_DYNAMODB_STREAMS: endpoint,
    // Otherwise the command could reach AWS.
    AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'false',
    AWS_REGION: region,
    AWS_DEFAULT_REGION: env['AWS_DEFAULT_REGION'] || region,
    ...(!hasCredentials(env) && { AWS_ACCESS_KEY_ID: 'local', AWS_SECRET_ACCESS_KEY: 'local' }),
    // Tells pytest-snowglobe not to start its own server.
    SNOWGLOBE_SHAKE_ENDPOINT: endpoint,
  };
}

/** Returns undefined for --help. @throws UsageError, or an error of `parseArgs` */
function parse(args: string[]) {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const { values, positionals } = parseArgs({
    args: args.slice(0, end),
    allowPositionals: true,
    options: {
      template: { type: 'string', multiple: true, default: [] },
      parameter: { type: 'string', multiple: true, default: [] },
      setup: { type: 'string' },
      faults: { type: 'string', default: 'extended' },
      seeds: { type: 'string' },
      seed: { type: 'string', default: '1' },
      plan: { type: 'string' },
      timeout: { type: 'string', default: '60' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) return undefined;
  const program = args.slice(end + 1);
  if (!program[0] || positionals.length > 0) throw new UsageError('shake requires a command after --, such as: -- go test');
  if (values.setup === '') throw new UsageError('--setup requires a command');
  if (values.parameter.length > 0 && values.template.length === 0) throw new UsageError('--parameter requires --template');
  const faults = values.faults === '' ? [] : values.faults.split(',').map((fault) => fault.trim());
  const timeoutSeconds = integer('--timeout', values.timeout, 86_400, 1);
  const options = {
    faults: faults as never,
    seed: integer('--seed', values.seed, Number.MAX_SAFE_INTEGER),
    ...(values.seeds !== undefined && { seeds: integer('--seeds', values.seeds, Number.MAX_SAFE_INTEGER) }),
    ...(values.plan !== undefined && { plan: planIn(values.plan) as never }),
    // The timeout that kills the process comes first.
    timeoutMs: (timeoutSeconds + 10) * 1_000,
  };
  try {
    settingsOf(() => {}, options);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
  return {
    program,
    options,
    setup: values.setup,
    templates: values.template,
    parameters: Object.fromEntries(values.parameter.map((text) => assignment('--parameter', text))),
    timeoutSeconds,
  };
}

function planIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new UsageError(`--plan must be JSON, such as '[{"request":2,"olderThan":1}]', not '${text}'`);
  }
}
