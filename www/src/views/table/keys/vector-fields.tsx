import { Field } from '../../../parts/field.js';
import { CountInput, RESOURCE_NAME, required } from '../../../parts/inputs.js';
import type { Sample } from '../sample.js';
import type { VectorDraft } from './changes.js';

const DISTANCES = { COSINE: 'Cosine', EUCLIDEAN: 'Euclidean', DOT_PRODUCT: 'Dot product' } as const;

/** The first attribute that looks like a vector, with as many numbers as it has. */
export function newVectorDraft(sample: Sample): VectorDraft {
  const found = [...sample].find(
    ([, value]) => Array.isArray(value?.['L']) && (value['L'] as object[]).every((part) => 'N' in part),
  );
  const [attribute = '', value] = found ?? [];
  return {
    IndexName: attribute === '' ? '' : `${attribute}-index`,
    attribute,
    Dimensions: (value?.['L'] as readonly unknown[] | undefined)?.length ?? 2,
    DistanceFunction: 'COSINE',
  };
}

interface VectorFieldsProps {
  readonly draft: VectorDraft;
  readonly known: readonly string[];
  readonly onChange: (draft: VectorDraft) => void;
}

/** An index that finds the items whose vectors are nearest. */
export function VectorFields({ draft, known, onChange }: VectorFieldsProps) {
  const set = (part: Partial<VectorDraft>) => onChange({ ...draft, ...part });
  return (
    <>
      <Field label="Index name">
        <input
          {...RESOURCE_NAME}
          value={draft.IndexName}
          spellcheck={false}
          onInput={(event) => set({ IndexName: event.currentTarget.value })}
        />
      </Field>
      <Field label="Vector attribute">
        <input
          {...required('Enter the name of an attribute')}
          value={draft.attribute}
          spellcheck={false}
          list="vector-attributes"
          onInput={(event) => set({ attribute: event.currentTarget.value })}
        />
      </Field>
      <datalist id="vector-attributes">
        {known.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <Field label="Dimensions">
        <CountInput value={draft.Dimensions} onInput={(Dimensions) => set({ Dimensions })} />
      </Field>
      <Field label="Distance function">
        <select value={draft.DistanceFunction} onChange={(event) => set({ DistanceFunction: event.currentTarget.value })}>
          {Object.entries(DISTANCES).map(([id, words]) => (
            <option key={id} value={id}>
              {words}
            </option>
          ))}
        </select>
      </Field>
    </>
  );
}
