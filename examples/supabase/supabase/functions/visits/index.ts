// An Edge Function that counts the visits of pages.
import { openKv } from 'snowglobe/kv';
import { db } from './database.ts';

// All requests of an isolate share this handle, and none closes it.
const kv = openKv(db);

export default {
  async fetch(request: Request): Promise<Response> {
    // On Supabase, the path starts with the function's name.
    const [, page] = /^\/visits\/([\w-]{1,64})$/.exec(new URL(request.url).pathname) ?? [];
    if (page === undefined) return new Response('Not found\n', { status: 404 });
    if (request.method === 'POST') return Response.json(await kv.increment(page));
    if (request.method === 'GET') return Response.json((await kv.get(page)) ?? 0);
    return new Response('Method not allowed\n', { status: 405, headers: { allow: 'GET, POST' } });
  },
};
