import {
  type IndexDraft,
  indexDraftsOf,
  nameIn,
  type TableRequest,
  typeIn,
  withIndexes,
  withType,
} from '../../data/table-request.js';
import { Icon } from '../../parts/icon.js';
import { Problem } from '../../parts/problem.js';
import { IndexFields } from '../table/keys/index-fields.js';

interface IndexesProps {
  readonly request: TableRequest;
  readonly problem: string | undefined;
  readonly onChange: (request: TableRequest) => void;
}

const NEW: IndexDraft = { isLocal: false, name: '', partition: '', sort: '', copies: 'ALL', included: '' };

/** The indexes that the table begins with. */
export function Indexes({ request, problem, onChange }: IndexesProps) {
  const drafts = indexDraftsOf(request);
  const partition = nameIn(request.KeySchema, 'HASH');
  const add = (isLocal: boolean) =>
    onChange(withIndexes(request, [...drafts, { ...NEW, isLocal, partition: isLocal ? partition : '' }]));
  return (
    <fieldset class="indexes">
      <legend>Secondary indexes</legend>
      {drafts.map((draft, n) => (
        <div key={n} class="index">
          <header>
            <b>{draft.isLocal ? 'Local secondary index (LSI)' : 'Global secondary index (GSI)'}</b>
            <button
              type="button"
              class="bare"
              aria-label={`Remove ${draft.name || 'this index'}`}
              onClick={() => onChange(withIndexes(request, drafts.toSpliced(n, 1)))}
            >
              <Icon name="close" />
            </button>
          </header>
          <IndexFields
            draft={draft}
            typeOf={(name) => typeIn(request, name)}
            onChange={(next) => onChange(withIndexes(request, drafts.with(n, next)))}
            onKey={(next, name, type) => onChange(withType(withIndexes(request, drafts.with(n, next)), name, type))}
          />
        </div>
      ))}
      <Problem words={problem} />
      <div class="row">
        <button type="button" class="small" onClick={() => add(false)}>
          <Icon name="plus" />
          Global secondary index (GSI)
        </button>
        <button type="button" class="small" onClick={() => add(true)}>
          <Icon name="plus" />
          Local secondary index (LSI)
        </button>
      </div>
      <small>
        A GSI has its own partition key and can be added later. An LSI has the table's partition key with another sort key, and
        can only be created with the table.
      </small>
    </fieldset>
  );
}
