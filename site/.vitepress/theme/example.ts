// A code block that the reader can edit. The last block of a program also has Run, Stop and the output.

import type { PrismEditor } from 'prism-code-editor';
import { useData } from 'vitepress';
import { defineComponent, h, nextTick, onBeforeUnmount, onMounted, ref, type SetupContext, shallowRef } from 'vue';
import { type Run, startRun } from './run.js';

export interface ExampleProps {
  /** Unique in its page. */
  block: number;
  /** The name by which programs import this block. */
  file?: string;
  /** The blocks of its program, in order. */
  parts?: number[];
  usesReadme?: boolean;
}

/** The editable blocks of the current page. */
const blocks = new Map<number | undefined, { file?: string; code(): string; start(): void }>();

/** Edited code by page and block, so that following a link and going back loses nothing. */
const drafts = new Map<string, string>();

function noteOf({ block, parts }: ExampleProps): string {
  if (parts === undefined) return 'Other examples on this page import this file.';
  if (block !== parts.at(-1)) return 'This program continues in the next block.';
  return parts.length > 1 ? `Runs this section's ${parts.length} blocks in your browser.` : 'Runs in your browser, in memory.';
}

/** With `disabled`, a button would lose the keyboard focus. */
const button = (label: string, action: () => void, isEnabled = true) =>
  h(
    'button',
    { type: 'button', class: label.toLowerCase(), 'aria-disabled': !isEnabled, onClick: () => isEnabled && action() },
    label,
  );

const outputOf = (run?: Run) =>
  h(
    'pre',
    { class: 'output', role: 'log', 'aria-label': 'Output', tabindex: 0, hidden: !run?.output.length },
    run?.output.map(({ type, text }) => h('span', { class: type }, `${text}\n`)),
  );

function setup(props: ExampleProps, { slots }: SetupContext) {
  const { block, file, parts = [], usesReadme = false } = props;
  const draftKey = `${useData().page.value.relativePath}#${block}`;
  const original = ref<HTMLElement>();
  const editorParent = ref<HTMLElement>();
  const editor = shallowRef<PrismEditor>();
  const run = shallowRef<Run>();
  const note = ref(noteOf(props));
  const isMounted = ref(false);
  const isCopied = ref(false);

  const code = () => editor.value?.value ?? original.value?.querySelector('code')?.textContent ?? '';

  function start(): void {
    const named = [...blocks.values()].filter((other) => other.file !== undefined);
    run.value = startRun({
      code: parts.map((part) => blocks.get(part)?.code()).join('\n'),
      files: new Map(named.map((other) => [`./${other.file}`, other.code()])),
      usesReadme,
    });
  }

  async function showEditor(value: string): Promise<void> {
    const module = await import('./editor.js').catch(() => undefined);
    if (module === undefined) note.value = 'The editor could not be loaded. Reload the page.';
    if (module === undefined || !editorParent.value) return;
    editor.value ??= module.openEditor(editorParent.value, value, () => blocks.get(parts.at(-1))?.start());
  }

  async function edit(): Promise<void> {
    await showEditor(code());
    await nextTick();
    editor.value?.textarea.focus({ preventScroll: true });
  }

  async function copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(code());
      isCopied.value = true;
      setTimeout(() => (isCopied.value = false), 2000);
    } catch {
      // Without access to the clipboard, as over plain HTTP, the reader can copy the selection.
      editor.value?.textarea.select();
    }
  }

  function reset(): void {
    run.value?.stop();
    editor.value?.remove();
    run.value = editor.value = undefined;
  }

  onMounted(() => {
    blocks.set(block, { file, code, start });
    isMounted.value = true;
    const draft = drafts.get(draftKey);
    drafts.delete(draftKey);
    if (draft !== undefined) void showEditor(draft);
  });
  onBeforeUnmount(() => {
    if (editor.value) drafts.set(draftKey, code());
    blocks.delete(block);
    reset();
  });

  const isLast = block === parts.at(-1);
  return () =>
    h('div', { class: 'example' }, [
      h('div', { ref: original, hidden: editor.value !== undefined }, slots.default?.()),
      h('div', { ref: editorParent }),
      h('div', { class: 'toolbar' }, [
        isLast && button('Run', start, isMounted.value),
        isLast && button('Stop', () => run.value?.stop(), run.value?.isAlive === true),
        button('Edit', edit, isMounted.value),
        button('Reset', reset, Boolean(editor.value || run.value)),
        editor.value && button(isCopied.value ? 'Copied' : 'Copy', copy),
        h('span', { role: 'status' }, run.value?.status ?? note.value),
      ]),
      isLast && outputOf(run.value),
    ]);
}

export const LiveExample = defineComponent(setup, { props: ['block', 'file', 'parts', 'usesReadme'] });
