import { useId, useState } from 'preact/hooks';
import { KEY_TYPES, type KeyType } from '../../../data/table-request.js';
import { Field } from '../../../parts/field.js';
import { required } from '../../../parts/inputs.js';
import './key-field.css';

interface KeyFieldProps {
  readonly label: string;
  readonly hint?: string;
  readonly problem?: string | undefined;
  readonly name: string;
  /** The type that an attribute has already, as another key or in the items. */
  readonly typeOf: (name: string) => KeyType | undefined;
  /** Attributes that are known: they are offered. */
  readonly known?: readonly string[];
  readonly isFixed?: boolean;
  readonly isRequired?: boolean;
  readonly onChange: (name: string, type: KeyType) => void;
}

/** An attribute that is part of a key, with its type. */
export function KeyField({ label, hint, problem, name, typeOf, known = [], isFixed, isRequired, onChange }: KeyFieldProps) {
  const id = useId();
  // While `orderDate` is typed, the name passes through `order`, and borrows its type. The field's own type returns afterwards.
  const [last, setLast] = useState<{ readonly name: string; readonly shown: KeyType; readonly own: KeyType }>();
  const typeFor = (typed: string) => (typed === '' ? undefined : typeOf(typed));
  const type = typeFor(name) ?? (last?.name === name ? last.shown : 'S');
  const own = last?.name === name && last.shown === type ? last.own : type;
  const change = (next: string, shown: KeyType, chosen: KeyType) => {
    setLast({ name: next, shown, own: chosen });
    onChange(next, shown);
  };
  return (
    <div class="key-field">
      <Field label={label} hint={hint} problem={problem}>
        <input
          value={name}
          disabled={isFixed}
          spellcheck={false}
          list={id}
          aria-invalid={problem !== undefined}
          {...(isRequired && required('Enter the name of an attribute'))}
          onInput={({ currentTarget: { value } }) => change(value, typeFor(value) ?? own, own)}
        />
      </Field>
      <select
        aria-label={`${label}: type`}
        value={type}
        disabled={isFixed || name === ''}
        onChange={({ currentTarget: { value } }) => change(name, value as KeyType, value as KeyType)}
      >
        {Object.entries(KEY_TYPES).map(([id, words]) => (
          <option key={id} value={id}>
            {words}
          </option>
        ))}
      </select>
      <datalist id={id}>
        {known.map((one) => (
          <option key={one} value={one} />
        ))}
      </datalist>
    </div>
  );
}
