// A link shortener on Deno KV or PostgreSQL. Any number of processes can share its database.
import postgres from 'postgres';
import { DenoKvStorage, PostgresStorage, Snowglobe } from 'snowglobe';
import { defineTable, expressions } from 'snowglobe/schema';

const databaseUrl = Deno.env.get('DATABASE_URL');
const storage = databaseUrl
  ? new PostgresStorage(postgres(databaseUrl, { prepare: false }))
  : new DenoKvStorage(await Deno.openKv('links.sqlite'));
const db = await Snowglobe.open({ name: 'links', storage });
// This leaves an existing table unchanged.
await db.createFrom(defineTable('Links', { key: ['name'] }));
const doc = db.documentClient();

const reject = (status: number, message: string) => new Response(`${message}\n`, { status });

/** Returns a handler for the error of a failed condition. */
const ifConditionFailed = (status: number, message: string) => (error: Error) => {
  if (error.name === 'ConditionalCheckFailedException') return reject(status, message);
  throw error;
};

async function create(name: string, target: string): Promise<Response> {
  const url = URL.parse(target);
  if (url === null || !/^https?:$/.test(url.protocol) || url.href.length > 2048) {
    return reject(400, 'The body must be an HTTP URL of at most 2,048 characters');
  }
  const link = { name, url: url.href, visits: 0 };
  await doc.put({ TableName: 'Links', Item: link, ...expressions({ ConditionExpression: 'attribute_not_exists(name)' }) });
  return Response.json(link, { status: 201 });
}

async function visit(name: string): Promise<Response> {
  const { Attributes } = await doc.update({
    TableName: 'Links',
    Key: { name },
    ...expressions({ UpdateExpression: 'ADD visits :one', ConditionExpression: 'attribute_exists(visits)' }, { one: 1 }),
    ReturnValues: 'ALL_NEW',
  });
  return Response.redirect(String(Attributes?.url));
}

async function describe(name: string): Promise<Response> {
  // Otherwise it could miss a link that another process has just created.
  const { Item } = await doc.get({ TableName: 'Links', Key: { name }, ConsistentRead: true });
  return Item === undefined ? reject(404, 'No such link') : Response.json(Item);
}

Deno.serve({ hostname: '127.0.0.1', port: Number(Deno.env.get('PORT') ?? 8000) }, async (request) => {
  const [, name, suffix = ''] = /^\/([\w-]{1,64})(\/stats)?$/.exec(new URL(request.url).pathname) ?? [];
  if (name === undefined) return reject(404, 'Not found');
  switch (request.method + suffix) {
    case 'PUT':
      return create(name, await request.text()).catch(ifConditionFailed(409, 'The name is taken'));
    case 'GET':
      return visit(name).catch(ifConditionFailed(404, 'No such link'));
    case 'GET/stats':
      return describe(name);
    default:
      return reject(405, 'Method not allowed');
  }
});
