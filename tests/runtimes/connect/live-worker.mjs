// An object that serves any live query, and a chat on sockets of its own.

import { SnowglobeObject } from 'snowglobe/cloudflare';
import { posts } from './tables.mjs';

export class Board extends SnowglobeObject {
  static template = { Tables: [posts] };
  #instance = crypto.randomUUID();

  fetch(request) {
    const query = new URL(request.url).searchParams.get('query');
    if (query === 'oversized') return this.acceptLive(request, { TableName: 'Posts', FilterExpression: 'x'.repeat(16_000) });
    if (query === 'largest') {
      const ExpressionAttributeValues = { ':a': 'x'.repeat(15_800) };
      return this.acceptLive(request, { TableName: 'Posts', FilterExpression: 'a <> :a', ExpressionAttributeValues });
    }
    if (query !== 'chat') return this.acceptLive(request, JSON.parse(query));
    const { 0: client, 1: socket } = new WebSocketPair();
    this.ctx.acceptWebSocket(socket, ['chat']);
    socket.serializeAttachment({ user: 'ada' });
    return new Response(null, { status: 101, webSocket: client });
  }

  /** A careless broadcast, which also reaches the sockets of live queries. */
  webSocketMessage(sender, message) {
    for (const socket of this.ctx.getWebSockets()) socket.send(`${sender.deserializeAttachment().user}: ${message}`);
  }

  instance() {
    return this.#instance;
  }

  journalValues() {
    return [...this.ctx.storage.kv.list({ prefix: 'snowglobe/journal/' })].length;
  }

  sockets() {
    return this.ctx.getWebSockets().length;
  }

  openQueries() {
    return this.db.backend.liveQueries.size;
  }

  setAutoResponse() {
    this.ctx.setWebSocketAutoResponse(new WebSocketRequestResponsePair('anybody?', 'here'));
  }

  reset() {
    this.ctx.abort('reset by the test');
  }
}

/** They are served on another port. */
function allowingTestPages(request) {
  const headers = new Headers(request.headers);
  if (/^http:\/\/(localhost|127\.0\.0\.1):\d+$/.test(headers.get('Origin') ?? '')) headers.delete('Origin');
  return new Request(request, { headers });
}

export default {
  async fetch(request, env) {
    const [, name, method] = new URL(request.url).pathname.split('/');
    const board = env.BOARD.getByName(name);
    if (method === 'live') return board.fetch(allowingTestPages(request));
    if (method === 'snowglobe') return new Response(await board.snowglobe(await request.bytes()));
    return Response.json((await board[method]().catch(() => {})) ?? null);
  },
};
