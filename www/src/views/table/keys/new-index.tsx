import { useState } from 'preact/hooks';
import { definedType, type TableDescription } from '../../../data/table.js';
import type { IndexDraft, KeyType } from '../../../data/table-request.js';
import { Problem } from '../../../parts/problem.js';
import { Segments } from '../../../parts/segments.js';
import { useAction } from '../../../state/action.js';
import { supports } from '../../../state/target.js';
import type { Sample } from '../sample.js';
import { addIndex, addVectorIndex, type VectorDraft } from './changes.js';
import { IndexFields } from './index-fields.js';
import { newVectorDraft, VectorFields } from './vector-fields.js';
import type { Wish } from './which-read.js';

interface NewIndexProps {
  readonly table: TableDescription;
  readonly sample: Sample;
  /** What the index is to answer. */
  readonly wish: Wish | undefined;
}

const KINDS = { keys: 'GSI', vectors: 'Vector index' } as const;

/** Another index for a table that is there. */
export function NewIndex({ table, sample, wish }: NewIndexProps) {
  const [kind, setKind] = useState<keyof typeof KINDS>('keys');
  const [draft, setDraft] = useState(() => draftFor(wish));
  const [written, setVector] = useState<VectorDraft>();
  // The items may be read later than the page is seen.
  const vector = written ?? newVectorDraft(sample);
  const [types, setTypes] = useState<Readonly<Record<string, KeyType>>>({});
  const action = useAction('inline');
  const typeOf = (name: string) =>
    ([draft.partition, draft.sort].includes(name) && Object.hasOwn(types, name) ? types[name] : undefined) ??
    knownType(table, sample, name);
  const setKey = (next: IndexDraft, name: string, type: KeyType) => {
    setDraft(next);
    setTypes({ ...types, [name]: type });
  };
  const choose = (next: keyof typeof KINDS) => {
    setKind(next);
    setVector(undefined);
  };
  const add = async (event: SubmitEvent) => {
    event.preventDefault();
    const name = kind === 'keys' ? draft.name : vector.IndexName;
    await action.run({ table: table.TableName, label: `Creating the index ${name}` }, async (writer) => {
      await (kind === 'keys'
        ? addIndex(writer, table, draft, (key) => typeOf(key) ?? 'S')
        : addVectorIndex(writer, table, vector));
      // The next index may be written already.
      setDraft((now) => (now === draft ? draftFor(undefined) : now));
      return { text: `Created the index ${name}`, isQuiet: true };
    });
  };
  return (
    <form class="card new-index" onSubmit={(event) => void add(event)}>
      <header class="row">
        <h2>{kind === 'keys' ? 'Create global secondary index (GSI)' : 'Create vector index'}</h2>
        {supports('vectorIndexes') && (
          <span class="end">
            <Segments label="Index type" choices={KINDS} chosen={kind} onChoose={choose} />
          </span>
        )}
      </header>
      <div class="parts">
        {kind === 'keys' ? (
          <IndexFields draft={draft} typeOf={typeOf} known={[...sample.keys()]} onChange={setDraft} onKey={setKey} />
        ) : (
          <VectorFields draft={vector} known={[...sample.keys()]} onChange={setVector} />
        )}
      </div>
      <Problem words={action.problem.value} />
      <button type="submit" class="main" {...action.attributes}>
        Create index
      </button>
    </form>
  );
}

function draftFor(wish: Wish | undefined): IndexDraft {
  const { partition = '', sort = '' } = wish ?? {};
  const name =
    partition === '' ? '' : `By${[partition, sort].map((one) => one.charAt(0).toUpperCase() + one.slice(1)).join('')}`;
  return { isLocal: false, name: name.replace(/[^\w.-]/g, ''), partition, sort, copies: 'ALL', included: '' };
}

/** The type that an attribute is defined with, or that an item has it in. */
function knownType(table: TableDescription, sample: Sample, name: string): KeyType | undefined {
  const seen = Object.keys(sample.get(name) ?? {})[0];
  return definedType(table, name) ?? (seen === 'S' || seen === 'N' || seen === 'B' ? seen : undefined);
}
