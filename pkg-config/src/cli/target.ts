// Where `import` and `export` find their table.
import { existsSync } from 'node:fs';
import type { TableKeys } from '../formats/reader.js';
import { type Document, Endpoint, OwnRegion, type Region, ServiceError } from './client.js';
import { UsageError } from './usage.js';

export const targetOptions = {
  table: { type: 'string' },
  data: { type: 'string' },
  name: { type: 'string' },
  endpoint: { type: 'string' },
  region: { type: 'string' },
} as const;

export const targetHelp = `  --table TABLE     table name
  --data DIR        use the database in this directory
  --name NAME       database name within the directory (default snowglobe)
  --endpoint URL    use this endpoint, such as http://127.0.0.1:8000, or 'aws'
  --region NAME     region used to sign requests (default AWS_REGION)
`;

interface Given {
  readonly table?: string | undefined;
  readonly data?: string | undefined;
  readonly name?: string | undefined;
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
}

/** A table, and the region that it is in. */
export interface Target extends TableKeys {
  readonly region: Region;
  readonly table: string;
  readonly itemCount: number;
}

/** Opens the region, hands the table to `work`, and closes the region. */
export async function withTable<Result>(given: Given, work: (target: Target) => Promise<Result>): Promise<Result> {
  const { table, data, name, endpoint } = given;
  if (table === undefined) throw new UsageError('--table is required');
  if (data === undefined && endpoint === undefined) throw new UsageError('Either --data DIR or --endpoint URL is required');
  if (data !== undefined && endpoint !== undefined) throw new UsageError('--data and --endpoint are mutually exclusive');
  if (data !== undefined && !existsSync(data)) throw new UsageError(`--data: directory not found: ${data}`);
  const region =
    data === undefined
      ? await Endpoint.open('--endpoint', endpoint!, given.region)
      : await OwnRegion.open({ storage: { directory: data }, ...(name === undefined ? {} : { name }) });
  try {
    return await work({ region, table, ...(await described(region, table)) });
  } finally {
    await region.close();
  }
}

async function described(region: Region, table: string): Promise<TableKeys & { itemCount: number }> {
  const answer = await region.call('DescribeTable', { TableName: table }).catch(async (error: unknown) => {
    if (!(error instanceof ServiceError) || error.name !== 'ResourceNotFoundException') throw error;
    const { TableNames } = await region.call('ListTables', {});
    const names = (TableNames as string[]).join(', ');
    throw new Error(`Table ${table} does not exist; available: ${names === '' ? 'none' : names}`);
  });
  return { ...keysOf(answer['Table'] as Document), itemCount: Number((answer['Table'] as Document)['ItemCount']) };
}

interface Named {
  readonly AttributeName: string;
}

/** What a description says of a table's keys. */
export function keysOf(table: Document): TableKeys {
  const definitions = table['AttributeDefinitions'] as (Named & { AttributeType: 'S' | 'N' | 'B' })[];
  return {
    keys: (table['KeySchema'] as Named[]).map(({ AttributeName }) => AttributeName),
    types: new Map(definitions.map(({ AttributeName, AttributeType }) => [AttributeName, AttributeType])),
  };
}
