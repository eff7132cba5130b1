import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { Problem } from './problem.js';
import './field.css';

interface FieldProps {
  readonly label: string;
  /** What helps to fill it in. */
  readonly hint?: ComponentChildren;
  /** Why what stands in it cannot be taken. */
  readonly problem?: string | undefined;
  /** The control itself. */
  readonly children: ComponentChildren;
}

/** A control with its name above it, and what is wrong with it below: a `problem`, or the `data-rule` that has blocked its form. */
export function Field({ label, hint, problem, children }: FieldProps) {
  const [invalid, setInvalid] = useState<HTMLInputElement>();
  // Another control can correct this one.
  useLayoutEffect(() => {
    if (invalid?.validity.valid) setInvalid(undefined);
  });
  const showRule = (event: Event) => {
    // The browser's own message names no rule, and disappears.
    event.preventDefault();
    const input = event.target as HTMLInputElement;
    setInvalid(input);
    input.form?.querySelector<HTMLElement>('input:invalid')?.focus();
  };
  const words = invalid === undefined ? problem : (invalid.dataset['rule'] ?? invalid.validationMessage);
  return (
    <div class="field" onInvalidCapture={showRule} onInput={() => setInvalid(undefined)}>
      {/* biome-ignore lint/a11y/noLabelWithoutControl: the control is among the children */}
      <label>
        <span>{label}</span>
        {children}
      </label>
      <Problem words={words} />
      {words === undefined && hint !== undefined && <small>{hint}</small>}
    </div>
  );
}
