import { useState } from 'preact/hooks';
import { type IndexDraft, type KeyType, namesIn } from '../../../data/table-request.js';
import { Field } from '../../../parts/field.js';
import { RESOURCE_NAME, required } from '../../../parts/inputs.js';
import { KeyField } from './key-field.js';

interface IndexFieldsProps {
  readonly draft: IndexDraft;
  readonly typeOf: (name: string) => KeyType | undefined;
  readonly known?: readonly string[];
  readonly onChange: (draft: IndexDraft) => void;
  /** Called instead of `onChange` if the name or the type of a key has changed. */
  readonly onKey: (draft: IndexDraft, name: string, type: KeyType) => void;
}

const PROJECTIONS = {
  ALL: 'The index has all attributes',
  KEYS_ONLY: 'The index has only its own and the table’s keys',
  INCLUDE: 'The index has the keys and the listed attributes',
} as const;

/** What an index is called, asked by, sorted by, and what it copies. */
export function IndexFields({ draft, typeOf, known = [], onChange, onKey }: IndexFieldsProps) {
  const set = (part: Partial<IndexDraft>) => onChange({ ...draft, ...part });
  // A request has only the names, and not the comma that was just typed.
  const [typed, setTyped] = useState('');
  const included = namesIn(typed).join() === namesIn(draft.included).join() ? typed : draft.included;
  return (
    <>
      <Field label="Index name">
        <input
          {...RESOURCE_NAME}
          value={draft.name}
          spellcheck={false}
          onInput={(event) => set({ name: event.currentTarget.value })}
        />
      </Field>
      <KeyField
        label="Index partition key"
        name={draft.partition}
        typeOf={typeOf}
        known={known}
        isFixed={draft.isLocal}
        isRequired
        onChange={(partition, type) => onKey({ ...draft, partition }, partition, type)}
      />
      <KeyField
        label="Index sort key"
        name={draft.sort}
        typeOf={typeOf}
        known={known}
        isRequired={draft.isLocal}
        onChange={(sort, type) => onKey({ ...draft, sort }, sort, type)}
      />
      <Field label="Projection" hint={PROJECTIONS[draft.copies]}>
        <select value={draft.copies} onChange={(event) => set({ copies: event.currentTarget.value as IndexDraft['copies'] })}>
          {Object.keys(PROJECTIONS).map((type) => (
            <option key={type}>{type}</option>
          ))}
        </select>
      </Field>
      {draft.copies === 'INCLUDE' && (
        <Field label="Non-key attributes" hint="Names, separated by commas">
          <input
            {...required('Enter at least one name, or choose KEYS_ONLY')}
            pattern=".*[^,\s].*"
            value={included}
            spellcheck={false}
            onInput={({ currentTarget: { value } }) => {
              setTyped(value);
              set({ included: value });
            }}
          />
        </Field>
      )}
    </>
  );
}
