// Stops the AWS SDK from resending a write of the store that may have been applied. A resent delete loses the value that it has taken.
// The client's own policy still retries reads, rejected writes, and commits, which have an idempotency token.
import type { DocumentClient } from '../database/client/document-client.js';
import type { Item, ItemKey } from './items.js';

type Handler = (args: unknown) => Promise<unknown>;

interface Command {
  middlewareStack: { add(middleware: (next: Handler) => Handler, options: object): void };
}

interface Write {
  TableName: string;
  Key?: ItemKey;
  Item?: Item;
}

/** What the store uses of a `DynamoDBDocument`. */
interface SdkClient extends Record<'get' | 'put' | 'update' | 'delete', (input: Write) => Promise<unknown>> {
  config: { maxAttempts(): Promise<number> };
  send(command: Command, options?: unknown): Promise<unknown>;
}

interface Failure {
  code?: string;
  $metadata?: { httpStatusCode?: number };
}

/** Whether the server has rejected the request, or was never reached. */
function hadNoEffect({ code = '', $metadata: { httpStatusCode: status = 0 } = {} }: Failure): boolean {
  return (status >= 400 && status < 500 && status !== 408) || /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN)$/.test(code);
}

/** Hides an unknown outcome from the retry middleware, which runs between the two steps. A strategy that retries any error sends nothing. */
function preventResending({ middlewareStack }: Command): void {
  let hidden: { error: unknown } | undefined;
  // The SDK adds a document command's stack twice.
  const add = (step: string, priority: string, middleware: (next: Handler) => Handler) =>
    middlewareStack.add(middleware, { step, priority, name: `snowglobeKv:${step}`, override: true });
  add('deserialize', 'high', (next) => async (args) => {
    try {
      if (!hidden) return await next(args);
    } catch (error) {
      if (hadNoEffect(Object(error))) throw error;
      hidden = { error };
    }
    throw new Error('The write may have been applied');
  });
  add('build', 'low', (next) => (args) => next(args).catch((error) => Promise.reject(hidden ? hidden.error : error)));
}

const withSend = (client: SdkClient, send: SdkClient['send']): SdkClient => Object.create(client, { send: { value: send } });

/** A wrapper with bound methods bypasses the store's `send()`. A read shows that, and on any other client it sends nothing. */
async function checkClient(client: SdkClient, { TableName, Key, Item }: Write): Promise<void> {
  if ((await client.config.maxAttempts()) <= 1) return;
  let isIntercepted = false;
  const { pk, sk } = Key ?? Item!;
  const probe = withSend(client, async () => {
    isIntercepted = true;
    return {};
  });
  await probe.get({ TableName, Key: { pk, sk } });
  if (!isIntercepted)
    throw new TypeError(
      'This client could resend a write that was applied. Pass the DynamoDBDocument itself to openKv(), or give it maxAttempts: 1',
    );
}

/** The result shares the client's configuration and middleware, and leaves its other requests alone. */
export function withoutResending(doc: DocumentClient): DocumentClient {
  const client = doc as unknown as SdkClient;
  const writer = withSend(client, (command, options) => {
    preventResending(command);
    return client.send(command, options);
  });
  // Not a promise, which would belong to one request of a Worker.
  let isChecked = false;
  const write = (method: 'put' | 'update' | 'delete') => ({
    async value(input: Write) {
      if (!isChecked) await checkClient(client, input);
      isChecked = true;
      return await writer[method](input);
    },
  });
  return Object.create(doc, { put: write('put'), update: write('update'), delete: write('delete') });
}
