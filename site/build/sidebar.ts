// The sidebar has the headings and the lists of docs/index.md. The API reference lists its own pages.

import type { DefaultTheme } from 'vitepress';
import { read } from './repository.js';

function itemsOf(markdown: string, folder: string): DefaultTheme.SidebarItem[] {
  return Array.from(markdown.matchAll(/^- \[(.+?)\]\(([\w/-]+)\.md\)/gm), ([, text, page]) => ({
    text,
    link: folder + page,
    ...(page === 'reference/api' && { collapsed: true, items: itemsOf(read(`docs/${page}.md`), '/reference/') }),
  }));
}

export function sidebar(): DefaultTheme.SidebarItem[] {
  const [, ...sections] = read('docs/index.md').split(/^## /m);
  return sections.map((section) => ({ text: section.split('\n')[0], items: itemsOf(section, '/') }));
}
