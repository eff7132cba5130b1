// Recognizes a region of `openRegions()` that is opened alone in a shared store. It must keep a single owner: the first shared write would
// convert it to a layout that `openRegions()` cannot open.

import type { DescribeTableOutput } from '../base/types/api.js';
import { jsonCaller } from '../database/client/caller.js';
import type { Settings } from '../database/options/options.js';
import type { OpenDatabase } from './deployment.js';

const AWS_REGION = /^[a-z]{2,4}(?:-[a-z]+)?-(?:central|north|south|(?:north|south)?(?:east|west))-\d+$/;

/** A region's name is not stored, and a snapshot may be restored as `shop@eu-west-1` without the option. So AWS's names always count. */
export function isNamedAsRegion({ name, region }: Settings): boolean {
  const suffix = name.split('@').slice(1).at(-1) ?? '';
  return suffix === region || AWS_REGION.test(suffix);
}

export async function hasGlobalTables({ backend }: OpenDatabase): Promise<boolean> {
  const caller = jsonCaller(backend);
  for (const TableName of new Set(backend.describe().partitions.map(({ table }) => table))) {
    const { Table } = await caller.call<DescribeTableOutput>(caller.operation('DescribeTable'), { TableName });
    if (Table?.GlobalTableVersion !== undefined) return true;
  }
  return false;
}
