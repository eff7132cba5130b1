// The editor, which loads at the first Edit. It is a textarea over highlighted text.

import { createEditor, type PrismEditor } from 'prism-code-editor';
import { defaultKeymap, editHistory, editorCommands, setIgnoreTab } from 'prism-code-editor/commands';
import 'prism-code-editor/prism/languages/typescript';
import 'prism-code-editor/languages/clike';
import 'prism-code-editor/layout.css';

// Tab moves the focus, so that the editor is no keyboard trap.
setIgnoreTab(true);

export function openEditor(parent: HTMLElement, value: string, onRun: () => void): PrismEditor {
  const commands = editorCommands({
    ...defaultKeymap,
    'Mod+Enter': () => {
      onRun();
      return true;
    },
  });
  const editor = createEditor(parent, { language: 'typescript', value, lineNumbers: false }, commands, editHistory());
  editor.textarea.setAttribute('aria-label', 'Code of the example');
  editor.textarea.setSelectionRange(value.length, value.length);
  return editor;
}
