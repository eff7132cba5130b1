// An item as text, in plain or in DynamoDB JSON.
import { effect } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Item } from '../../../backend/backend.js';
import { JsonSyntaxError } from '../../../backend/json.js';
import { isSameItem } from '../../../data/changes.js';
import { itemFrom, type TextForm, textOf } from '../../../data/item-text.js';
import { sentenceOf } from '../../../state/notices.js';
import { supports } from '../../../state/target.js';
import type { Editing } from './editing.js';
import type { TextEditor } from './text-editor.js';
import './text-view.css';

export function TextView({ editing, form }: { editing: Editing; form: TextForm }) {
  const box = useRef<HTMLDivElement>(null);
  const [problem, setProblem] = useState<string>();
  useEffect(() => {
    let isGone = false;
    let detach = () => {};
    import('./text-editor.js').then(
      ({ TextEditor }) => {
        if (!isGone && box.current !== null) detach = attach(TextEditor, box.current, editing, form);
      },
      (error: unknown) => setProblem(sentenceOf(error)),
    );
    return () => {
      isGone = true;
      detach();
    };
  }, [editing, form]);
  return (
    <div ref={box} class="text-view">
      {problem !== undefined && <p class="empty problem">The editor could not be loaded: {problem}</p>}
    </div>
  );
}

/** Letters that are read after each letter that is typed. */
const LARGE = 30_000;

/** Puts an editor into a box, and keeps text and draft the same. */
function attach(Editor: typeof TextEditor, parent: HTMLElement, editing: Editing, form: TextForm): () => void {
  /** What the text says; undefined while it says nothing. */
  let written: Item | undefined = editing.item.peek();
  const unread = editing.unread.peek();
  const typed = (text: string) => {
    if (text.length > LARGE) editing.readLater(() => read(text));
    else read(text);
  };
  const read = (text: string) => {
    const outcome = itemFrom(text, form);
    if ('item' in outcome) {
      written = outcome.item;
      editor.unmark();
      editing.edit(outcome.item);
      return;
    }
    written = undefined;
    const { fault } = outcome;
    const isSyntax = fault instanceof JsonSyntaxError;
    const problem = isSyntax ? fault.message : fault.words;
    const line = editor.mark(problem, isSyntax ? fault.offset : fault.path);
    editing.cannotRead({ form, text, problem, line });
  };
  const label = form === 'plain' ? 'Item as JSON' : 'Item as DynamoDB JSON';
  const editor = new Editor({
    parent,
    label,
    text: unread?.text ?? textOf(editing.item.peek(), form),
    isReadOnly: !supports('writes'),
    onInput: typed,
  });
  if (unread !== undefined) read(unread.text);
  const dispose = effect(() => {
    const item = editing.item.value;
    if (editing.unread.value !== undefined || (written !== undefined && isSameItem(item, written))) return;
    written = item;
    editor.unmark();
    editor.show(textOf(item, form));
  });
  return () => {
    editing.readNow();
    dispose();
    editor.destroy();
  };
}
