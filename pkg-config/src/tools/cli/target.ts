// The options with which `import` and `export` select their table.
import type { TableKeys } from '../../base/formats/reader.js';
import { type Client, type Document, EndpointClient, endpointFromEnvironment, ServiceError } from './client.js';
import { DataDirectory, type DataFlags, dataOptions, nameHelp, ONE_STATE } from './data-directory.js';
import { keyHelp } from './keys.js';
import { callDatabase, rethrowAsServiceError } from './local-client.js';
import { UsageError } from './usage.js';

export const targetOptions = {
  ...dataOptions,
  table: { type: 'string' },
  'no-compression': { type: 'boolean' },
  endpoint: { type: 'string' },
  region: { type: 'string' },
} as const;

export const targetHelp = `  --table TABLE     the name of an existing table
  --data DIR        use the database in this directory
  --name NAME       ${nameHelp}
  --no-compression  write uncompressed data to --data
  --key-file FILE   ${keyHelp}
  --endpoint URL    use this endpoint, such as http://127.0.0.1:8000, or 'aws' (default AWS_ENDPOINT_URL)
  --region NAME     region used to sign requests (default AWS_REGION)
`;

interface TargetFlags extends DataFlags {
  readonly table?: string | undefined;
  readonly 'no-compression'?: boolean | undefined;
  readonly region?: string | undefined;
}

/** A table, and the client to reach it. */
export interface Target extends TableKeys {
  readonly client: Client;
  readonly table: string;
  readonly itemCount: number;
}

/** Opens the client, calls `work` with the table, and closes the client. */
export async function withTable<Result>(
  flags: TargetFlags,
  access: 'read' | 'write',
  work: (target: Target) => Promise<Result>,
): Promise<Result> {
  const { table, data, endpoint = data === undefined ? endpointFromEnvironment() : undefined } = flags;
  if (table === undefined) throw new UsageError('--table is required');
  if (data === undefined && endpoint === undefined) throw new UsageError('Either --data DIR or --endpoint URL is required');
  const writing = { durability: 'relaxed', compression: !flags['no-compression'] } as const;
  const directory = await DataDirectory.open(flags, access === 'write' ? writing : ONE_STATE);
  const client = directory ? await clientOf(directory) : await EndpointClient.open('--endpoint', endpoint!, flags.region);
  try {
    return await work({ client, table, ...(await describeTable(client, table)) });
  } finally {
    await client.close();
  }
}

async function clientOf(directory: DataDirectory): Promise<Client> {
  const documents = (await directory.database()).documentClient();
  return {
    concurrency: 1,
    isExclusive: !(await directory.isFollower()),
    call: (operation, input) => directory.run((db) => callDatabase(db, operation, input)).catch(rethrowAsServiceError),
    async putPlain(table, items) {
      const RequestItems = { [table]: items.map((Item) => ({ PutRequest: { Item: Item as Document } })) };
      const { UnprocessedItems = {} } = await documents.batchWrite({ RequestItems }).catch(rethrowAsServiceError);
      return Object.keys(UnprocessedItems).length === 0;
    },
    flush: async () => (await directory.database()).flush(),
    close: () => directory.close(),
  };
}

async function describeTable(client: Client, table: string): Promise<TableKeys & { itemCount: number }> {
  const response = await client.call('DescribeTable', { TableName: table }).catch(async (error: unknown) => {
    if (!(error instanceof ServiceError) || error.name !== 'ResourceNotFoundException') throw error;
    const { TableNames } = await client.call('ListTables', {});
    const names = (TableNames as string[]).join(', ');
    throw new Error(`Table ${table} does not exist; available: ${names === '' ? 'none' : names}`);
  });
  return { ...keysOf(response['Table'] as Document), itemCount: Number((response['Table'] as Document)['ItemCount']) };
}

interface Named {
  readonly AttributeName: string;
}

/** Extracts the key schema from a table description. */
export function keysOf(table: Document): TableKeys {
  const definitions = table['AttributeDefinitions'] as (Named & { AttributeType: 'S' | 'N' | 'B' })[];
  return {
    name: table['TableName'] as string,
    keys: (table['KeySchema'] as Named[]).map(({ AttributeName }) => AttributeName),
    types: new Map(definitions.map(({ AttributeName, AttributeType }) => [AttributeName, AttributeType])),
  };
}
