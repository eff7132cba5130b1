// The table for the load that the page makes itself. It is made only after a person has agreed, and the load leaves all other tables alone.
import { computed } from '@preact/signals';
import type { Document, Item } from '../backend/backend.js';
import type { PartitionDescription } from '../backend/cluster.js';
import { shareOf } from '../data/partitions.js';
import { Action } from './action.js';
import { act, spreadLeaders } from './control.js';
import { frame, mayControl, until } from './region.js';
import { readTables, tableNamed } from './tables.js';
import type { Writer } from './writer.js';

export const SNOWFALL = 'Snowfall';
const SHAPES = ['star', 'plate', 'needle', 'column', 'prism', 'fern'];
export const FLAKES = 240;
/** What a batch takes at most. */
export const BATCH = 25;

const PATIENCE_MS = 60_000;

/** True if the table for the load is there. One that only has its name is somebody else's. */
export const isSnowy = computed(() => {
  const table = tableNamed(SNOWFALL);
  return table?.KeySchema[0]?.AttributeName === 'flake' && table.GlobalSecondaryIndexes?.[0]?.IndexName === 'ByShape';
});

/** Creates or deletes the table. */
export const snowfallAction = new Action('notice');

/** Makes the table, if it is not there, and spreads it over the zones. `onMade` is called before that. Answers whether the table is there. */
export async function makeSnowfall(onMade = () => {}): Promise<boolean> {
  if (isSnowy.value) return true;
  const isMade = await snowfallAction.run({ table: SNOWFALL, label: 'Creating the table' }, async (writer) => {
    await makeTable(writer);
    await readTables();
    return { text: `Created ${SNOWFALL}`, isQuiet: true };
  });
  if (!isMade) return false;
  onMade();
  await spread();
  return true;
}

/** Deletes the table. */
export function clearAway(): Promise<boolean> {
  return snowfallAction.run({ table: SNOWFALL, label: 'Deleting the table' }, async (writer) => {
    await writer.change('DeleteTable', { TableName: SNOWFALL });
    await readTables();
    return { text: `Deleted ${SNOWFALL}`, isQuiet: true };
  });
}

async function makeTable(writer: Writer): Promise<void> {
  const names = ['flake', 'shape'];
  const key = (AttributeName: string) => [{ AttributeName, KeyType: 'HASH' }];
  await writer.change('CreateTable', {
    TableName: SNOWFALL,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: names.map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
    KeySchema: key('flake'),
    GlobalSecondaryIndexes: [{ IndexName: 'ByShape', KeySchema: key('shape'), Projection: { ProjectionType: 'ALL' } }],
  });
  for (let first = 0; first < FLAKES; first += BATCH) {
    const numbers = Array.from({ length: Math.min(BATCH, FLAKES - first) }, (_, at) => first + at);
    await writer.call('BatchWriteItem', batchOf(numbers));
  }
}

/** Three partitions, with a leader in each zone, show more than one. */
async function spread(): Promise<void> {
  if (!mayControl.value) return;
  const settled = (isSo: () => boolean) => until(() => isSo() || !isSnowy.value, PATIENCE_MS);
  const ours = () => frame.value?.partitions.filter(({ table, index }) => table === SNOWFALL && index === undefined) ?? [];
  for (const size of [1, 2]) {
    await settled(() => ours().length === size);
    const widest = ours().toSorted((one, other) => widthOf(other) - widthOf(one))[0];
    if (widest !== undefined) await act('split', widest.id);
  }
  await settled(() => ours().length === 3);
  const chosen = await spreadLeaders(ours());
  await settled(() => ours().every(({ leader }) => chosen.includes(leader ?? -1)));
}

function widthOf(partition: PartitionDescription): number {
  const [from, to] = shareOf(partition);
  return to - from;
}

/** A flake that has just fallen. */
export function flakeOf(number: number): Item {
  const shape = SHAPES[Math.floor(Math.random() * SHAPES.length)];
  return { flake: { S: `flake ${number}` }, shape: { S: shape }, fell: { N: String(Date.now()) } };
}

export function batchOf(numbers: readonly number[]): Document {
  return { RequestItems: { [SNOWFALL]: numbers.map((number) => ({ PutRequest: { Item: flakeOf(number) } })) } };
}
