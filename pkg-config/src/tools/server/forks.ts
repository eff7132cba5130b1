// The routes of named forks, for tests in any language: DynamoDB's API at `/db/NAME`, and control methods at `/_snowglobe/db/NAME/METHOD`.
import { expect } from '../../base/checks.js';
import type { HttpRequest, HttpResponse } from '../../database/client/http.js';
import { httpControlMethods } from '../../database/engine/control.js';
import type { Cluster } from '../../emulator/cluster/cluster.js';
import { type Authorizer, allowAll, authorizerOf } from './access.js';
import { callCluster } from './cluster.js';
import { type Reply, type ServerRequest, validationError } from './messages.js';
import { ControlError, callMethod, problem } from './methods.js';

export const forkPath = '/db/';
export const forkControlPath = '/_snowglobe/db/';

/** A name, and the database that is currently behind it. Methods validate their own arguments. */
export interface ServedFork {
  exchange(request: HttpRequest): Promise<HttpResponse>;
  cluster(): Promise<Cluster>;
  /** Sets a fault, and returns its ID. */
  addFault(method: 'next' | 'loseKey', given: unknown[]): Promise<{ id: number }>;
  strikes(id: unknown): Promise<number>;
  clearFaults(id: unknown): Promise<void>;
  keep(): Promise<void>;
  shake(options: unknown): Promise<unknown>;
  ran(error: unknown): Promise<unknown>;
  cancel(): Promise<void>;
}

export interface ServedForks {
  /** Creates the fork on first use. @throws ControlError at the limit */
  get(name: string): ServedFork;
  reset(name: string, source: unknown): Promise<void>;
  free(name: string): Promise<void>;
}

interface Call {
  readonly forks: ServedForks;
  readonly name: string;
  readonly given: unknown[];
  readonly authorize: Authorizer;
}

/** Each method, with its maximum number of arguments. */
const METHODS = new Map<string, readonly [arity: number, run: (call: Call) => unknown]>([
  ['keep', [0, ({ forks, name }) => forks.get(name).keep()]],
  ['reset', [1, ({ forks, name, given }) => forks.reset(name, given[0])]],
  ['close', [0, ({ forks, name }) => forks.free(name)]],
  ['shake', [1, ({ forks, name, given }) => forks.get(name).shake(given[0])]],
  ['ran', [1, ({ forks, name, given }) => forks.get(name).ran(given[0])]],
  ['cancel', [0, ({ forks, name }) => forks.get(name).cancel()]],
  ['faults/next', [1, ({ forks, name, given }) => forks.get(name).addFault('next', given)]],
  ['faults/loseKey', [2, ({ forks, name, given }) => forks.get(name).addFault('loseKey', given)]],
  ['faults/strikes', [1, ({ forks, name, given }) => forks.get(name).strikes(given[0])]],
  ['faults/clear', [1, ({ forks, name, given }) => forks.get(name).clearFaults(given[0])]],
  ['cluster/advance', [1, async ({ forks, name, given }) => (await forks.get(name).cluster()).advance(given[0] as number)]],
  ['cluster/describe', [0, async ({ forks, name }) => (await forks.get(name).cluster()).describe()]],
  ['cluster/events', [0, async ({ forks, name }) => (await forks.get(name).cluster()).trace()]],
]);
for (const method of httpControlMethods.cluster) {
  const run = async ({ forks, name, given, authorize }: Call): Promise<unknown> =>
    callCluster(await forks.get(name).cluster(), method, given, authorize);
  METHODS.set(`cluster/${method}`, [3, run]);
}

/** It needs no escaping in a URL, and is not `.` or `..`, which clients normalize. */
const NAME = /^\w[\w.-]{0,127}$/;

function checkName(name: string): void {
  const expected = "1 to 128 letters, digits, '_', '-' or '.', and start with neither '-' nor '.'";
  expect(NAME.test(name), 'The name of the fork', name.slice(0, 200), expected);
}

export async function exchangeWithFork(forks: ServedForks, request: ServerRequest): Promise<HttpResponse> {
  // Most SDKs append a slash to the path of their endpoint.
  const name = request.path.slice(forkPath.length).replace(/\/?(?:\?.*)?$/, '');
  let fork: ServedFork;
  try {
    checkName(name);
    fork = forks.get(name);
  } catch (error) {
    if (error instanceof TypeError || error instanceof ControlError) return validationError(error.message);
    throw error;
  }
  return fork.exchange({ ...request, isSummedByHost: true });
}

export function controlFork(forks: ServedForks, request: ServerRequest, served: Authorizer): Reply | Promise<Reply> {
  const [name = '', ...rest] = request.path.slice(forkControlPath.length).split('/');
  const method = rest.join('/');
  const entry = METHODS.get(method);
  if (entry === undefined) return problem(404, `Unknown method '${method}'; use one of ${[...METHODS.keys()].join(', ')}`);
  const [arity, run] = entry;
  // The router has checked the key, if one is required. The policies that apply are the fork's.
  const authorize =
    served === allowAll ? allowAll : authorizerOf((check) => forks.get(name).exchange(check), request, { isKeyOptional: true });
  return callMethod(method, request, (given) => {
    checkName(name);
    const extra = given.slice(arity).some((value) => value !== undefined);
    expect(!extra, `The argument list of ${method}`, given, arity === 0 ? 'empty' : `no longer than ${arity}`);
    return run({ forks, name, given, authorize });
  });
}
