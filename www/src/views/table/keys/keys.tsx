import { useEffect, useState } from 'preact/hooks';
import { linesOf } from '../../../data/lines.js';
import { visible } from '../../../data/plain-json.js';
import type { TableDescription } from '../../../data/table.js';
import { readTable } from '../../../state/tables.js';
import { isMetered, supports } from '../../../state/target.js';
import { useSample } from '../sample.js';
import { IndexList } from './index-list.js';
import { KeyMap } from './key-map.js';
import { NewIndex } from './new-index.js';
import { WhichRead, type Wish } from './which-read.js';
import './keys.css';

const STATIONS = 12;
const LOOK_MS = 300;

/** The keys and indexes of a table, and the form for a new index. */
export function TableKeys({ table }: { table: TableDescription }) {
  const sample = useSample(table);
  const [wish, setWish] = useState<Wish>();
  useProgress(table);
  const names = [...sample.keys()];
  return (
    <div class="cards">
      <section class="card">
        <h2>Table and indexes</h2>
        <IndexList table={table} />
      </section>
      <section class="card">
        <h2>Key schema and projections</h2>
        <KeyMap lines={linesOf(table)} attributes={names.slice(0, STATIONS)} />
        <small>
          PK is the partition key, SK the sort key, and a ring a projected attribute. The attributes are from a sample of the
          items.{names.length > STATIONS && ` Not shown: ${visible(names.slice(STATIONS).join(', '))}`}
        </small>
      </section>
      <div class="pair">
        <WhichRead table={table} names={names} onWish={setWish} />
        {supports('writes') && <NewIndex key={`${wish?.partition} ${wish?.sort}`} table={table} sample={sample} wish={wish} />}
      </div>
    </div>
  );
}

/** Looks again and again while an index is filled or deleted. */
function useProgress(table: TableDescription): void {
  const indexes = [...(table.GlobalSecondaryIndexes ?? []), ...(table.VectorIndexes ?? [])];
  const isMoving = table.TableStatus !== 'ACTIVE' || indexes.some(({ IndexStatus = 'ACTIVE' }) => IndexStatus !== 'ACTIVE');
  useEffect(() => {
    if (!isMoving || isMetered()) return;
    const timer = setInterval(() => void readTable(table.TableName), LOOK_MS);
    return () => clearInterval(timer);
  }, [isMoving, table.TableName]);
}
