// Inputs that know what DynamoDB accepts. Their form is not submitted otherwise, and their `Field` shows the rule.
import { useState } from 'preact/hooks';

/** The attributes of an input that must not be empty. */
export const required = (rule: string) => ({ required: true, 'data-rule': rule });

/** The attributes of an input for the name of a table, an index or a backup. */
export const RESOURCE_NAME = {
  ...required('Enter 3 to 255 characters: A–Z, a–z, 0–9, hyphens, underscores or periods'),
  pattern: '[\\w.\\-]{3,255}',
};

interface CountInputProps {
  readonly value: number;
  readonly max?: number;
  /** An empty field is 0. */
  readonly onInput: (value: number) => void;
}

/** A whole number of at least 1. */
export function CountInput({ value, max, onInput }: CountInputProps) {
  const [typed, setTyped] = useState<string>();
  return (
    <input
      type="number"
      min={1}
      max={max}
      {...required(`Enter a whole number ${max === undefined ? 'of at least 1' : `from 1 to ${max}`}`)}
      value={typed !== undefined && Number(typed) === value ? typed : value}
      onInput={({ currentTarget: { value: text } }) => {
        setTyped(text);
        onInput(Number(text));
      }}
    />
  );
}
