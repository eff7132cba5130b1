// Where `import` and `export` find their table.
import { existsSync } from 'node:fs';
import type { TableKeys } from '../formats/reader.js';
import { type Document, Endpoint, OwnRegion, type Region, ServiceError } from './region.js';
import { UsageError } from './usage.js';

export const targetOptions = {
  table: { type: 'string' },
  data: { type: 'string' },
  name: { type: 'string' },
  endpoint: { type: 'string' },
  region: { type: 'string' },
} as const;

export const targetHelp = `  --table TABLE     the table
  --data DIR        the table is in the database in this folder
  --name NAME       the database's name in the folder (default snowglobe)
  --endpoint URL    the table is at this address, such as http://127.0.0.1:8000, or 'aws'
  --region NAME     region to sign requests for (default AWS_REGION)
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
  if (table === undefined) throw new UsageError('--table is missing');
  if (data === undefined && endpoint === undefined)
    throw new UsageError('Say where the table is: --data DIR or --endpoint URL');
  if (data !== undefined && endpoint !== undefined) throw new UsageError('--data and --endpoint exclude each other');
  if (data !== undefined && !existsSync(data)) throw new UsageError(`--data: there is no folder ${data}`);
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
    throw new Error(`There is no table ${table}; ${names === '' ? 'there are none at all' : `there are ${names}`}`);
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
