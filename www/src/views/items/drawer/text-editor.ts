// The editor for an item as text. It is loaded when somebody first wants to see JSON.
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { json } from '@codemirror/lang-json';
import {
  bracketMatching,
  codeFolding,
  ensureSyntaxTree,
  foldGutter,
  foldKeymap,
  HighlightStyle,
  indentOnInput,
  syntaxHighlighting,
  type syntaxTree,
} from '@codemirror/language';
import { lintGutter, setDiagnostics } from '@codemirror/lint';
import { EditorState, Transaction } from '@codemirror/state';
import { drawSelection, EditorView, highlightActiveLine, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';
import { commonLength } from '../../../data/contrast.js';

const COLOURS = HighlightStyle.define([
  { tag: tags.propertyName, color: 'var(--text)', fontWeight: '600' },
  { tag: tags.string, color: 'var(--leaf)' },
  { tag: tags.number, color: 'var(--ice)' },
  { tag: [tags.bool, tags.null], color: 'var(--lilac)' },
  { tag: tags.separator, color: 'var(--faint)' },
]);

type SyntaxNode = ReturnType<typeof syntaxTree>['topNode'];

export interface TextEditorOptions {
  readonly parent: HTMLElement;
  readonly label: string;
  readonly text: string;
  readonly isReadOnly: boolean;
  readonly onInput: (text: string) => void;
}

export class TextEditor {
  readonly #view: EditorView;
  #isQuiet = false;

  constructor({ parent, label, text, isReadOnly, onInput }: TextEditorOptions) {
    const extensions = [
      lineNumbers(),
      foldGutter(),
      codeFolding(),
      lintGutter(),
      history(),
      drawSelection(),
      indentOnInput(),
      bracketMatching(),
      highlightActiveLine(),
      json(),
      syntaxHighlighting(COLOURS),
      EditorState.readOnly.of(isReadOnly),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ 'aria-label': label }),
      keymap.of([...defaultKeymap, ...historyKeymap, ...foldKeymap]),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged && !this.#isQuiet) onInput(state.doc.toString());
      }),
    ];
    this.#view = new EditorView({ parent, state: EditorState.create({ doc: text, extensions }) });
  }

  /** Shows another text. It is nobody's input, so it cannot be undone, and the caret stays if its place is unchanged. */
  show(text: string): void {
    const old = this.#view.state.doc.toString();
    const from = commonLength(old, text);
    let tail = 0;
    while (from + tail < Math.min(old.length, text.length) && old.at(-1 - tail) === text.at(-1 - tail)) tail += 1;
    const changes = { from, to: old.length - tail, insert: text.slice(from, text.length - tail) };
    this.#isQuiet = true;
    this.#view.dispatch({ changes, annotations: Transaction.addToHistory.of(false) });
    this.#isQuiet = false;
  }

  /** Marks what is wrong at a place in the text or at an attribute. Answers its line; undefined if it is not known. */
  mark(message: string, place: number | readonly string[] | undefined): number | undefined {
    const { state } = this.#view;
    const from = typeof place === 'object' ? this.#placeOf(place) : place;
    if (from === undefined) return undefined;
    const line = state.doc.lineAt(Math.min(from, state.doc.length));
    const at = Math.min(from, line.to);
    this.#view.dispatch(setDiagnostics(state, [{ from: at, to: line.to, severity: 'error', message }]));
    return line.number;
  }

  unmark(): void {
    this.#view.dispatch(setDiagnostics(this.#view.state, []));
  }

  destroy(): void {
    this.#view.destroy();
  }

  /** Where an attribute stands. In DynamoDB JSON there are types between the names. */
  #placeOf(path: readonly string[]): number | undefined {
    const { state } = this.#view;
    let node = ensureSyntaxTree(state, state.doc.length, 1_000)?.topNode.firstChild ?? undefined;
    let from = node?.from;
    for (const name of path) {
      const inner = node?.getChild('Property')?.lastChild ?? undefined;
      const found = this.#childOf(node, name) ?? this.#childOf(inner, name);
      if (found === undefined) break;
      from = found.from;
      node = found.name === 'Property' ? (found.lastChild ?? undefined) : found;
    }
    return from;
  }

  /** What an object has by a name, or an array at a place. */
  #childOf(holder: SyntaxNode | undefined, name: string): SyntaxNode | undefined {
    if (holder?.name === 'Array') return childrenOf(holder).filter((node) => VALUES.has(node.name))[Number(name)];
    return holder?.getChildren('Property').find((property) => {
      const written = property.getChild('PropertyName');
      return written !== null && JSON.parse(this.#view.state.sliceDoc(written.from, written.to)) === name;
    });
  }
}

const VALUES = new Set(['Object', 'Array', 'String', 'Number', 'True', 'False', 'Null']);

function childrenOf(node: SyntaxNode): readonly SyntaxNode[] {
  const children: SyntaxNode[] = [];
  for (let child = node.firstChild; child !== null; child = child.nextSibling) children.push(child);
  return children;
}
