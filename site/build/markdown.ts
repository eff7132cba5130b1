// Plugins of markdown-it, which let the pages stay plain Markdown.

import type { MarkdownRenderer } from 'vitepress';
import type { ExampleProps } from '../.vitepress/theme/example.js';
import { type Block, type Program, runnablePrograms } from './programs.js';

type Tokens = ReturnType<MarkdownRenderer['parse']>;

function blocksOf(tokens: Tokens): Block[] {
  let section = '';
  return tokens.flatMap((token, id) => {
    if (token.type === 'heading_open') section = token.attrGet('id') ?? '';
    const [language, file] = token.info.split(' ');
    return token.type === 'fence' ? { id, section, language, file, code: token.content } : [];
  });
}

function exampleProps(block: Block, programs: Program[]): ExampleProps | undefined {
  const program = programs.find(({ parts, imports }) => parts.includes(block) || imports.includes(block));
  if (program === undefined) return undefined;
  if (block.file !== undefined) return { block: block.id, file: block.file };
  return { block: block.id, parts: program.parts.map(({ id }) => id), usesReadme: program.usesReadme };
}

/** Shows the file names of code blocks, and wraps the blocks of runnable programs in the theme's component. */
export function codeBlocks(md: MarkdownRenderer): void {
  md.core.ruler.push('code_blocks', ({ tokens }) => {
    const blocks = blocksOf(tokens);
    // As in the tests, a block inside a list is no part of a program.
    const programs = runnablePrograms(blocks.filter(({ id }) => tokens[id].level === 0));
    for (const block of blocks) {
      tokens[block.id].info = block.language.replace(/^[cm](?=[jt]s$)/, '');
      tokens[block.id].meta = { file: block.file, props: exampleProps(block, programs) };
    }
  });
  const { escapeHtml } = md.utils;
  const fence = md.renderer.rules.fence!;
  md.renderer.rules.fence = (tokens, at, ...rest) => {
    const { file, props }: { file?: string; props?: ExampleProps } = tokens[at].meta;
    const code = fence(tokens, at, ...rest);
    const html = props ? `<LiveExample v-bind="${escapeHtml(JSON.stringify(props))}">${code}</LiveExample>` : code;
    return file ? `<figure class="file"><figcaption>${escapeHtml(file)}</figcaption>${html}</figure>` : html;
  };
}

function tableClass(headings: string[]): string {
  if (/^(?:Name|Option),(?:Type,)?Description$/.test(headings.join())) return 'definitions';
  return headings.length > 6 ? 'matrix' : 'plain';
}

/** Chooses each table's layout by its headings. */
export function tableLayouts(md: MarkdownRenderer): void {
  md.renderer.rules.table_open = (tokens, at) => {
    const end = tokens.findIndex(({ type }, index) => index > at && type === 'thead_close');
    const headings = tokens.slice(at, end).flatMap(({ type, content }) => (type === 'inline' ? content : []));
    return `<table class="${tableClass(headings)}" tabindex="0">\n`;
  };
}

/** Keeps Vue from evaluating double braces. */
export function literalBraces(md: MarkdownRenderer): void {
  for (const name of ['text', 'code_inline']) {
    const render = md.renderer.rules[name]!;
    md.renderer.rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
  }
}
