// Loads the sample table into a running endpoint, through the AWS SDK as any application would.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { inRoot } from '../lib/paths.mjs';
import { movieItems, moviesTable } from './movies.mjs';

const BATCH = 25;

export const VEGA_CREDIT = 'The movies are from Vega Datasets, https://github.com/vega/vega-datasets.';

/** Vega states no licence for this file, so it stays a development dependency. */
const vegaMovies = () => movieItems(JSON.parse(readFileSync(inRoot('node_modules/vega-datasets/data/movies.json'), 'utf8')));

/** Creates and fills the table unless it is there. Answers how many items it put. */
export async function loadSample(endpoint, items = vegaMovies()) {
  // It would say that a later SDK wants a later Node; ours is pinned.
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
  const { CreateTableCommand, DynamoDBClient, waitUntilTableExists } = await import('@aws-sdk/client-dynamodb');
  const { BatchWriteCommand, DynamoDBDocumentClient } = await import('@aws-sdk/lib-dynamodb');
  const client = new DynamoDBClient({
    endpoint,
    region: 'local-1',
    credentials: { accessKeyId: 'sample', secretAccessKey: 'sample' },
  });
  const documents = DynamoDBDocumentClient.from(client);
  const TableName = moviesTable.TableName;
  try {
    await client.send(new CreateTableCommand(moviesTable));
  } catch (error) {
    if (error.name === 'ResourceInUseException') return 0;
    throw error;
  }
  await waitUntilTableExists({ client, maxWaitTime: 60, minDelay: 1, maxDelay: 1 }, { TableName });
  for (let first = 0; first < items.length; first += BATCH) {
    let RequestItems = { [TableName]: items.slice(first, first + BATCH).map((Item) => ({ PutRequest: { Item } })) };
    while (RequestItems && Object.keys(RequestItems).length > 0) {
      RequestItems = (await documents.send(new BatchWriteCommand({ RequestItems }))).UnprocessedItems;
    }
  }
  client.destroy();
  return items.length;
}

/** Unlike `fetch()` and the global agent, a new agent ignores the environment's proxy, which cannot reach this machine's loopback. */
async function send(url, body) {
  const [response] = await once(request(url, { method: body ? 'POST' : 'GET', agent: new Agent() }).end(body), 'response');
  return text(response);
}

/** Gives each zone a share of the sample's leaders, which all start in the first. The server must run with `--control`. */
export async function spreadLeaders(endpoint) {
  const { partitions } = JSON.parse(await send(`${endpoint}/_snowglobe/cluster`));
  for (const [n, { replicas }] of partitions.filter(({ table }) => table === moviesTable.TableName).entries()) {
    const { id, role } = replicas[n % replicas.length];
    if (role === 'follower') await send(`${endpoint}/_snowglobe/cluster/promote`, `[${id}]`);
  }
}
