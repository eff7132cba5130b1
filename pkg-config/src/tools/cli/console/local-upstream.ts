// The proxy's requests to the database of `--data`. They use its methods, because HTTP requests would need the owner's access keys.
import { DynamoDBServiceException, type Snowglobe } from 'snowglobe';
import { fromBase64, toBase64 } from '../../../base/codec/base64-json.js';
import { accessOf, methodName, operationNames } from '../../../database/client/operations.js';
import { type BodyReply, json } from '../../server/messages.js';
import type { DataDirectory } from '../data-directory.js';
import type { ProxyTarget } from './proxy.js';
import { failure } from './upstream.js';

/** AWS's JSON has times in seconds. */
function toWire(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const own = this[name];
  return own instanceof Date ? own.getTime() / 1000 : own instanceof Uint8Array ? toBase64(name, own) : value;
}

const reply = (status: number, value: object): BodyReply => ({ ...json(status, {}), body: JSON.stringify(value, toWire) });

function errorReply(error: unknown): BodyReply {
  if (!(error instanceof DynamoDBServiceException)) return failure(503, 'ServiceUnavailable', (error as Error).message);
  const { statusCode, name, message, Item, CancellationReasons } = error as typeof error & Record<string, unknown>;
  return reply(statusCode, { __type: `com.amazonaws.dynamodb.v20120810#${name}`, message, Item, CancellationReasons });
}

const NEEDS_OWNER =
  "Changes need write permission on the directory, and a running application with followers. Without one, use 'snowglobe serve --data DIR --name NAME'.";

export class LocalUpstream implements ProxyTarget {
  constructor(private readonly directory: DataDirectory) {}

  describe() {
    return { endpoint: `${this.directory.name} in ${this.directory.path}`, isDirectory: true };
  }

  async writeObstacle(): Promise<string | undefined> {
    await this.directory.refresh();
    await this.#reachable();
    return (await this.directory.isFollower()) ? undefined : NEEDS_OWNER;
  }

  async call(target: string, body: string): Promise<BodyReply> {
    const operation = operationNames.find((name) => target.endsWith(`.${name}`));
    if (operation === undefined) return failure(400, 'UnknownOperationException', `Unknown operation ${target}`);
    let input: unknown;
    try {
      input = JSON.parse(body, fromBase64);
    } catch (error) {
      return failure(400, 'SerializationException', (error as Error).message);
    }
    const send = (db: Snowglobe) => Reflect.get(db, methodName(operation)).call(db, input) as Promise<object>;
    // A write is not retried, because it might apply twice.
    return this.#respond(() => (accessOf(operation) === 'read' ? this.directory.run(send) : this.#reachable().then(send)));
  }

  status(): Promise<BodyReply> {
    // If the owner cannot respond to a request, its status says why.
    const database = () => this.#reachable().catch(() => this.directory.database());
    return this.#respond(async () => {
      const db = await database();
      return (await this.directory.outage()) ?? db.status();
    });
  }

  #reachable(): Promise<Snowglobe> {
    return this.directory.run((db) => db.version().then(() => db));
  }

  #respond(run: () => Promise<object>): Promise<BodyReply> {
    return this.directory
      .refresh()
      .then(run)
      .then((output) => reply(200, { ...output, $metadata: undefined }), errorReply);
  }
}
