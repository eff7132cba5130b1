// The scenario of object-sync.json, which spread.mjs wrote on the build of 16f3d10e: an object with `syncOptions()`.

import assert from 'node:assert/strict';
import { running } from '../js/cloudflare/simulated-isolate.mjs';
import { Shop } from '../js/cloudflare/spread-support.mjs';
import { host as clock } from '../js/model/host.mjs';
import { openClient, TASKS, TableName, task } from '../js/sync/support.mjs';

export const USER = { id: 'ada', role: 'editor' };

/** A hibernating WebSocket, which outlives the instances of its object. */
export class Socket {
  tags = [];
  sent = [];
  serializeAttachment = (value) => (this.attachment = structuredClone(value));
  deserializeAttachment = () => structuredClone(this.attachment);
  send = (message) => this.sent.push(message);
  close = (code) => (this.closedWith = code);
}

/** `intercept` precedes the sync server's stream handler, and may throw. */
export function syncedShop(socket, intercept) {
  function syncOptions() {
    const instance = running.getStore();
    Object.assign(instance.ctx, {
      acceptWebSocket: (_, tags) => (socket.tags = tags),
      getWebSockets: (tag) => (socket.tags.includes(tag) ? [socket] : []),
      getTags: () => socket.tags,
    });
    return { template: [TASKS], authorize: ({ user }) => user.role === USER.role && 'write' };
  }
  const shop = new Shop({ template: [TASKS], splitBytes: undefined, syncOptions });
  const { ObjectHost } = shop.build;
  async function start(...args) {
    const host = await ObjectHost.start(...args);
    const { onStream } = host.sync.server;
    host.sync.server.onStream = async (event) => {
      intercept(event.Records.map(({ dynamodb }) => dynamodb.Keys.id.S));
      return onStream(event);
    };
    return host;
  }
  shop.root.build = { ...shop.build, ObjectHost: { start } };
  return Object.assign(shop, {
    putTask: (id, more) => shop.wait(shop.doc.put({ TableName, Item: task(id, more) })),
    handle: (text) => shop.root.callUntilReset(({ sync }) => sync.server.handle(text, USER)),
  });
}

/** A logged direct write, one that awaits a retry, a socket that watches their partition, and the next pull of its replica. */
export async function objectSync() {
  const socket = new Socket();
  const shop = syncedShop(socket, (ids) => assert.ok(!ids.includes('retried')));
  await shop.putTask('logged');
  await shop.untilAsleep();
  const opening = openClient({ after() {} }, { server: shop, template: [TASKS] });
  await clock.until(opening);
  const client = await opening;
  await shop.wait(client.sync.now().then(() => client.sync.now()));
  const { request } = client.network.log.at(-1);
  const { pull, ...envelope } = JSON.parse(request);
  globalThis.WebSocketPair = class {
    1 = socket;
  };
  await shop.inside(shop.root, ({ sync }) => {
    // Node has no response with the status 101.
    assert.throws(() => sync.sockets.accept(USER), RangeError);
    sync.sockets.receive(socket, JSON.stringify({ ...envelope, watch: pull }));
  });
  assert.deepEqual(socket.sent, ['wake']);
  await shop.putTask('retried');
  await shop.root.advance(5_000);
  const attachment = { ...socket.attachment, watched: socket.attachment.watched.join() };
  return Object.assign(shop, { notes: { pull: request, tags: socket.tags, attachment } });
}
