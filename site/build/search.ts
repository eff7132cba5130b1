// What the search indexes, and how it ranks. VitePress sends the functions of `miniSearch` to the browser as source text, so they cannot
// refer to anything outside themselves.

import type { DefaultTheme } from 'vitepress';

export const search: DefaultTheme.LocalSearchOptions = {
  _render(source, env, md) {
    if (!/^(?:guide|preview|reference)\//.test(env.relativePath)) return '';
    const tokens = md.parse(source, env);
    // The index needs no highlighting, which is slow.
    for (const token of tokens) if (token.type === 'fence') token.type = 'code_block';
    return md.renderer.render(tokens, md.options, env);
  },
  miniSearch: {
    options: {
      processTerm: (term) => {
        // In a question, these words would outweigh the topic.
        if (/^(?:an?|the|i|my|how|what|do|does|is|to|of|with)$/i.test(term)) return null;
        // Removes English endings, also half-typed ones, so that a noun also finds its plural and its verb.
        return term.toLowerCase().replace(/(.{4})(?:ions?|io|ing?|ies|e[sd]?|y)$|(.{2}[^s])s$/, '$1$2');
      },
    },
    searchOptions: {
      fuzzy: (term) => (term.length > 5 ? 1 : false),
      boost: { title: 6, titles: 2, text: 1 },
      // The guide shows how, so it precedes the previews and the reference.
      boostDocument: (id: string) => (/\/guide\/[^/]+$/.test(id) ? 3 : 1),
    },
  },
};
