// The HTTP API. Each board is a tenant with a database of its own, so no key or query names a board.
import type { DocumentClient } from 'snowglobe';
import { connect, type ObjectConnection } from 'snowglobe/cloudflare';
import { expressions } from 'snowglobe/schema';
import { adminSecret } from './board';
import type { Task } from './schema';

export { Board } from './board';

const UUID = '[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}';
const ROUTE = new RegExp(`^/boards/(${UUID})/(?:(live|status|tasks)|tasks/(${UUID}))$`);
const ADMIN_ROUTE = new RegExp(`^/admin/(${UUID})(?:/|$)`);
const TITLE_LENGTH_MAX = 200;

const reject = (status: number, message: string) => new Response(message, { status });

export default {
  async fetch(request, env) {
    const { pathname } = new URL(request.url);
    // A DynamoDB endpoint for the console and the AWS CLI. The board verifies each request's signature.
    const [, administered] = ADMIN_ROUTE.exec(pathname) ?? [];
    if (administered !== undefined && adminSecret(env)) return connect(env.BOARD, administered).fetch(request);

    // A board's random id is its credential: anybody with the link can edit it, or create a board.
    // With user accounts, take the id from the session instead.
    const [, board, resource = 'task', id] = ROUTE.exec(pathname) ?? [];
    if (board === undefined) return reject(404, 'Not found');
    const database = connect(env.BOARD, board);
    const doc = database.documentClient();

    switch (`${request.method} ${resource}`) {
      case 'GET live':
        if (request.headers.get('Upgrade') !== 'websocket') return reject(426, 'Expected a WebSocket');
        return env.BOARD.getByName(board).fetch(request);
      case 'GET status':
        return statusOf(database);
      case 'POST tasks':
        return addTask(doc, await fieldOf(request, 'title'));
      case 'PATCH task':
        return setState(doc, id, await fieldOf(request, 'state'), Number(env.KEEP_DONE_SECONDS));
      case 'DELETE task':
        await doc.delete({ TableName: 'Tasks', Key: { id } });
        return new Response(null, { status: 204 });
      default:
        return reject(405, 'Method not allowed');
    }
  },
} satisfies ExportedHandler<Env>;

/** For an uptime monitor. The details of a problem are for the operator, so they go to the log. */
async function statusOf(database: ObjectConnection): Promise<Response> {
  const { state, problems, archive } = await database.status();
  for (const { message, action } of problems) console.warn(message, action);
  const restorableUntil = archive && new Date(archive.to);
  return Response.json({ state, restorableUntil }, { status: state === 'critical' ? 503 : 200 });
}

async function fieldOf(request: Request, name: string): Promise<unknown> {
  const body = await request.json<Record<string, unknown> | null>().catch(() => null);
  return body?.[name];
}

async function addTask(doc: DocumentClient, title: unknown): Promise<Response> {
  if (typeof title !== 'string' || title.trim() === '' || title.length > TITLE_LENGTH_MAX) {
    return reject(400, `A title must have 1 to ${TITLE_LENGTH_MAX} characters`);
  }
  const task: Task = { id: crypto.randomUUID(), title: title.trim(), state: 'open', createdAt: Date.now() };
  await doc.put({ TableName: 'Tasks', Item: task });
  return Response.json(task, { status: 201 });
}

async function setState(doc: DocumentClient, id: string, state: unknown, keepSeconds: number): Promise<Response> {
  if (state !== 'open' && state !== 'done') return reject(400, "The state must be 'open' or 'done'");
  const expires = Math.ceil(Date.now() / 1000) + keepSeconds;
  try {
    const { Attributes } = await doc.update({
      TableName: 'Tasks',
      Key: { id },
      ...expressions(
        {
          UpdateExpression: state === 'done' ? 'SET state = :state, expires = :expires' : 'SET state = :state REMOVE expires',
          // Otherwise the update would recreate a task that another client has deleted.
          ConditionExpression: 'attribute_exists(id)',
        },
        { state, expires },
      ),
      ReturnValues: 'ALL_NEW',
    });
    return Response.json(Attributes);
  } catch (error) {
    if (error instanceof Error && error.name === 'ConditionalCheckFailedException') return reject(404, 'No such task');
    throw error;
  }
}
