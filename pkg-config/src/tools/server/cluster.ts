// The cluster over HTTP: its views as server-sent events, and with `snowglobe serve --control` the methods of `db.cluster`, for tests in
// other languages.

import { httpControlMethods } from '../../database/engine/control.js';
import type { Cluster } from '../../emulator/cluster/cluster.js';
import { type Authorizer, tableDenial } from './access.js';
import { json, type Reply, type ServerRequest } from './messages.js';
import { ControlError, callMethod, problem } from './methods.js';

/** The cluster's description; its methods are below this path. */
export const clusterPath = '/_snowglobe/cluster';
export const watchPath = '/_snowglobe/watch';

const METHODS = httpControlMethods.cluster;

type Method = (typeof METHODS)[number];

/** The views of `db.cluster.watch()`. The first one says whether the client may control the cluster. */
export function watch(cluster: Cluster, control: boolean): Reply {
  return {
    subscribe: ({ send }) => cluster.watch((view) => send(JSON.stringify('control' in view ? { ...view, control } : view))),
  };
}

/** Calls the method that the path names. */
export function control(cluster: Cluster, request: ServerRequest, authorize: Authorizer): Reply | Promise<Reply> {
  const name = request.path.slice(clusterPath.length + 1);
  if (name === 'events') return json(200, cluster.trace());
  if (!isMethod(name)) return problem(404, `Unknown method '${name}'; use events or one of ${METHODS.join(', ')}`);
  return callMethod(name, request, (given) => callCluster(cluster, name, given, authorize));
}

/** @throws ControlError if a table's policy denies the call */
export async function callCluster(cluster: Cluster, name: Method, given: unknown[], authorize: Authorizer): Promise<unknown> {
  // The only method that returns data of items: their keys.
  if (name === 'contributors') {
    // The method finds a table even by a malformed ARN, for which DescribeTable would evaluate no policy.
    if (typeof given[0] === 'string') given[0] = /^arn:.*?:table\/([^/]*)/s.exec(given[0])?.[1] ?? given[0];
    const [table, index] = given as Parameters<Cluster['contributors']>;
    const denial = await tableDenial(authorize, 'DescribeContributorInsights', table, index);
    if (denial !== undefined) throw new ControlError(403, denial.message);
  }
  return (cluster[name] as (...given: unknown[]) => unknown)(...given);
}

function isMethod(name: string): name is Method {
  return (METHODS as readonly string[]).includes(name);
}
