// snowglobe/cloudflare and snowglobe/live. Must compile with Cloudflare's types and no others.
import type { StreamEvent } from 'snowglobe';
import {
  connect,
  KvObject,
  type ObjectConnection,
  type ObjectOptions,
  type Shard,
  SnowglobeObject,
  type SyncOptions,
} from 'snowglobe/cloudflare';
import { connect as connectWithoutWasm } from 'snowglobe/cloudflare/client';
import { openKv } from 'snowglobe/kv';
import { followLive } from 'snowglobe/live';

interface Env {
  SHOP: DurableObjectNamespace<Shop>;
  UNTYPED: DurableObjectNamespace;
  SECRET: string;
}

interface Order {
  id: string;
  total: number;
}

const orders = {
  TableName: 'Orders',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};

export class Minimal extends SnowglobeObject {
  static override template = { Tables: [orders] };
  override async onStream({ Records }: StreamEvent) {
    console.log(Records.length, this.env.ANY_BINDING);
  }
  override fetch(request: Request) {
    return this.acceptLive(request, { TableName: 'Orders', Limit: 50 });
  }
}

export class Shop extends SnowglobeObject<Env> {
  static override template = 'Resources: {}';
  static override stream = { batchSize: 10, startingPosition: 'TRIM_HORIZON' } as const;

  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, env);
    void ctx.blockConcurrencyWhile(() => this.db.listTables());
  }

  override async options(): Promise<ObjectOptions> {
    return { credentials: { KEY: this.env.SECRET } };
  }

  override onStream({ Records }: StreamEvent) {
    return { batchItemFailures: Records.map(({ dynamodb }) => ({ itemIdentifier: dynamodb.SequenceNumber })) };
  }

  override alarm(info?: AlarmInvocationInfo) {
    if (!info?.isRetry) return super.alarm(info);
  }

  override async onAlarm() {
    await this.setAlarm(new Date(((await this.getAlarm()) ?? 0) + 1));
  }

  override webSocketMessage(socket: WebSocket, message: string | ArrayBuffer) {
    for (const other of this.ctx.getWebSockets('chat')) if (other !== socket) other.send(message);
  }

  override async webSocketClose(socket: WebSocket, code: number, reason: string, wasClean: boolean) {
    await super.webSocketClose(socket, code, reason, wasClean);
  }

  override async fetch(request: Request): Promise<Response> {
    return this.acceptLive(request, { TableName: 'Orders', Key: { id: request.url } });
  }

  order(id: string) {
    return this.doc.get<Order>({ TableName: 'Orders', Key: { id } });
  }

  async orders() {
    return this.doc.scan({ TableName: 'Orders' });
  }

  place(order: Order) {
    return this.doc.put({ TableName: 'Orders', Item: order });
  }
}

export default {
  async fetch(request, env) {
    const stub = env.SHOP.getByName('shop');
    const total: number | undefined = (await stub.order('1')).Item?.total;
    const count: number | undefined = (await stub.orders()).Count;
    const status: number = (await stub.place({ id: '1', total: 2 })).$metadata.httpStatusCode;
    // @ts-expect-error: results keep their types.
    (await stub.order('1')).Item?.missing;
    await stub.destroy();

    const connection: ObjectConnection = connect(env.SHOP, 'shop', { locationHint: 'weur' });
    const { Item } = await connection.documentClient().get<Order>({ TableName: 'Orders', Key: { id: '1' } });
    const shards: Shard[] = await connectWithoutWasm(env.SHOP.jurisdiction('eu'), 'shop').shards();
    await connect(env.UNTYPED, 'shop').putItem({ TableName: 'Orders', Item: { id: { S: '1' } } });
    // @ts-expect-error: not a location.
    connect(env.SHOP, 'shop', { locationHint: 'moon' });
    // @ts-expect-error: a stub is not a namespace.
    connect(stub, 'shop');

    const stop: () => void = followLive<Order>(new URL(request.url), ({ Item }) => console.log(Item?.total));
    followLive('wss://example.test', ({ Items, Count }) => console.log(Items[0]?.['id'], Count), stop);
    return request.method === 'POST' ? connection.fetch(request) : Response.json([total, count, status, Item?.id, shards]);
  },
} satisfies ExportedHandler<Env>;

export class Synced extends SnowglobeObject {
  override syncOptions(): SyncOptions<{ id: string; lists: string[] }> {
    return { template: [], authorize: ({ user, Key }) => user.lists.includes(Key['list']) && 'write' };
  }

  // @ts-expect-error: it must name the tables that clients can reach.
  withoutTemplate: SyncOptions = { authorize: () => 'write' };

  override async fetch(request: Request): Promise<Response> {
    // @ts-expect-error: a user has an id.
    await this.acceptSync(request, 'ada');
    return this.acceptSync(request, { id: 'ada', lists: [] });
  }
}

/** Its members predate the archive. */
export class Account extends SnowglobeObject {
  status = 'open';
  restore = (status: string) => status;
}

export async function erase(stub: DurableObjectStub<Minimal>): Promise<void> {
  await stub.destroy();
  await stub.destroy({ archive: 'delete' });
  // @ts-expect-error
  await stub.destroy({ archive: 'erase' });
}

export class Sessions extends KvObject<Env> {
  static override spread = { binding: 'SESSIONS' };
}

export const stores = (binding: DurableObjectNamespace<Sessions>) => [openKv(binding), openKv(connect(binding, 'acme'))];
