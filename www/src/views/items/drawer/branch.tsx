// One attribute in the tree, with what it holds below it.
import { Component, type TargetedKeyboardEvent } from 'preact';
import { useState } from 'preact/hooks';
import type { AttributeValue } from '../../../backend/backend.js';
import { TYPES, type Type } from '../../../data/faults.js';
import { toFieldText } from '../../../data/field-text.js';
import { draftTime } from '../../../data/kv.js';
import { visible } from '../../../data/plain-json.js';
import { branchesOf, converted, memberType, typeOfValue } from '../../../data/tree.js';
import { amount, dateAndTime } from '../../../data/words.js';
import { Icon } from '../../../parts/icon.js';
import { isCommand, keyOf } from '../../../parts/keyboard.js';
import { supports } from '../../../state/target.js';
import { DocField } from './doc-field.js';
import { misnamedWords } from './editing.js';
import { ExpiryField } from './expiry-field.js';
import { Branches, markOf, type Trunk } from './tree.js';
import { typedText } from './typed-text.js';
import { ValueField } from './value-field.js';

/** A list of more entries, or deeper than this, is opened by whoever wants to see it. */
const OPEN_MAX = 20;
const OPEN_DEPTH = 2;

/** A name may have 65,535 letters. No browser lays out so long a word in time, and nobody reads it. */
const NAME_MAX = 255;

/** The name of an attribute for screen readers. */
function labelOf(name: string): string {
  const words = visible(name);
  return words.length > NAME_MAX ? `${words.slice(0, NAME_MAX)}…` : words;
}

interface BranchProps {
  readonly trunk: Trunk;
  /** The type of what it is in. */
  readonly within: Type;
  readonly path: readonly string[];
  readonly value: AttributeValue;
}

/** It is drawn again only if something of it has changed, because an item may have thousands. Its path is its key. */
export class Branch extends Component<BranchProps> {
  override shouldComponentUpdate({ trunk, within, value }: BranchProps): boolean {
    return trunk !== this.props.trunk || within !== this.props.within || value !== this.props.value;
  }

  override render(props: BranchProps) {
    return <BranchContent {...props} />;
  }
}

function BranchContent({ trunk, within, path, value }: BranchProps) {
  const type = typeOfValue(value);
  const name = path.at(-1) ?? '';
  const isHolder = type === 'M' || type === 'L' || memberType(type) !== undefined;
  const [isOpen, setOpen] = useState(
    (type === 'M' || type === 'L') && path.length <= OPEN_DEPTH && branchesOf(value).length <= OPEN_MAX,
  );
  const isKey = path.length === 1 && trunk.keys.includes(name);
  const isLocked = isKey || !supports('writes');
  const isKvAttribute = trunk.isKv && path.length === 1;
  const isJson = isKvAttribute && name === 'doc' && type === 'S';
  const isTime = isKvAttribute && name === 'expiresMs' && (type === 'N' || type === 'S');
  const isFixed = isLocked || isJson || isTime || memberType(within) !== undefined;
  const words = labelOf(trunk.label(path));
  const mark = trunk.marks.get(markOf(path));
  const misnamed = trunk.misnamed.get(markOf(path));
  const expiry = isKvAttribute ? draftTime(value, name) : undefined;
  const change = (next: Type) => {
    if (next === 'M' || next === 'L' || memberType(next) !== undefined) setOpen(true);
    trunk.set(path, converted(value, next));
  };
  return (
    <>
      <div class="branch" style={{ '--depth': path.length - 1 }} data-changed={mark === true || (mark === false && !isOpen)}>
        <Name key={trunk.draft} trunk={trunk} within={within} path={path} isKey={isKey} />
        <span class="type">
          {isJson ? 'JSON' : isTime ? 'Time' : type}
          {!isFixed && (
            <select
              aria-label={`Type of ${words}`}
              value={type}
              onChange={(event) => change(event.currentTarget.value as Type)}
            >
              {Object.entries(TYPES).map(([id, meaning]) => (
                <option key={id} value={id}>
                  {id} {meaning}
                </option>
              ))}
            </select>
          )}
        </span>
        {isHolder ? (
          <button
            type="button"
            class="holder"
            aria-expanded={isOpen}
            aria-label={`${words}: ${heldWords(value)}`}
            onClick={() => setOpen(!isOpen)}
          >
            {heldWords(value)}
          </button>
        ) : isJson ? (
          <DocField json={value['S'] as string} onInput={(json) => trunk.set(path, { S: json })} />
        ) : isTime ? (
          <ExpiryField value={value} onInput={(next) => trunk.set(path, next)} />
        ) : (
          <ValueField label={words} value={value} onInput={(next) => trunk.set(path, next)} />
        )}
        {expiry !== undefined && <small class="remark">{dateAndTime(expiry)}</small>}
        {misnamed !== undefined && <small class="problem">{misnamedWords(misnamed)}</small>}
        {!isLocked && (
          <button type="button" class="bare remove" aria-label={`Remove ${words}`} onClick={() => trunk.set(path, undefined)}>
            <Icon name="close" />
          </button>
        )}
      </div>
      {isHolder && isOpen && <Branches trunk={trunk} path={path} value={value} />}
    </>
  );
}

function Name({ trunk, within, path, isKey }: Omit<BranchProps, 'value'> & { isKey: boolean }) {
  const name = path.length === 1 ? trunk.label(path) : (path.at(-1) ?? '');
  const misnamed = trunk.misnamed.get(markOf(path));
  // The attribute is renamed when its field is left. Until then, the item can be drawn again.
  const [typed, setTyped] = useState<string>();
  if (isKey || !supports('writes') || within !== 'M' || name.length > NAME_MAX)
    return (
      <span class="name">
        {isKey && <Icon name="key" />}
        {labelOf(name)}
      </span>
    );
  const rename = ({ currentTarget }: { readonly currentTarget: HTMLInputElement }) => {
    const next = typedText(currentTarget);
    setTyped(undefined);
    return next === (misnamed ?? name) ? misnamed === undefined : trunk.rename(path, next);
  };
  const press = (event: TargetedKeyboardEvent<HTMLInputElement>) => {
    // Who saves has not left the field yet.
    if (isCommand(event) && keyOf(event) === 's') rename(event);
    if (event.key !== 'Enter') return;
    // The same key would break a line in the field that gets the focus.
    event.preventDefault();
    const value = typedText(event.currentTarget);
    const tree = event.currentTarget.closest('.tree');
    if (!rename(event)) return;
    // Whoever has named something goes on with its value, which is drawn before the next key.
    const label = labelOf(trunk.label([...path.slice(0, -1), value]));
    queueMicrotask(() => tree?.querySelector<HTMLElement>(`.value[aria-label="${CSS.escape(label)}"]`)?.focus());
  };
  return (
    <input
      class="name"
      aria-label={`Name of ${labelOf(trunk.label(path))}`}
      aria-invalid={misnamed !== undefined}
      title={visible(name)}
      value={toFieldText(typed ?? misnamed ?? name, true)}
      onInput={(event) => setTyped(typedText(event.currentTarget))}
      onBlur={rename}
      onKeyDown={press}
    />
  );
}

/** What a map, a list or a set holds, in a few words. */
function heldWords(value: AttributeValue): string {
  const held = branchesOf(value);
  const type = typeOfValue(value);
  if (type === 'M') return amount(held.length, 'attribute');
  if (type === 'L') return amount(held.length, 'element');
  return visible(
    held
      .slice(0, 20)
      .map(([, member]) => Object.values(member)[0])
      .join(', '),
  );
}
