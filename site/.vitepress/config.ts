// The site's configuration. "The site" in CONTRIBUTING.md describes its parts.

import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';
import { bundleRuntime } from '../build/bundle.js';
import { checkLinks } from '../build/check-links.js';
import { codeBlocks, literalBraces } from '../build/markdown.js';
import { inRoot } from '../build/repository.js';
import { search } from '../build/search.js';
import { sidebar } from '../build/sidebar.js';
import { stagePages } from '../build/stage.js';

export default defineConfig({
  title: 'Snowglobe',
  description: 'A durable key-value store and DynamoDB-compatible database that runs inside your process.',
  srcDir: stagePages(),
  outDir: inRoot('target/docs'),
  metaChunk: true,
  // checkLinks() fails the build instead, and also checks anchors and the sidebar.
  ignoreDeadLinks: true,
  markdown: {
    anchor: { slugify: (heading) => slug(heading) },
    // As on GitHub, braces after an element are text.
    attrs: { disable: true },
    theme: { light: 'github-light-default', dark: 'github-dark-default' },
    config: (md) => void md.use(codeBlocks).use(literalBraces),
  },
  themeConfig: {
    logo: { src: '/logo.svg', alt: '' },
    nav: [
      { text: 'Guide', link: '/guide/start', activeMatch: '^/(guide|preview)/' },
      { text: 'Reference', link: '/reference/api', activeMatch: '^/reference/' },
      { text: 'Console', link: '/try-console' },
      { text: 'Changelog', link: '/repository/CHANGELOG' },
    ],
    sidebar: sidebar(),
    outline: [2, 3],
    search: { provider: 'local', options: search },
  },
  // The search index is one large chunk, which loads on demand.
  vite: { build: { target: 'es2022', reportCompressedSize: false, chunkSizeWarningLimit: 2000 } },
  transformHead: ({ siteConfig }) => [['link', { rel: 'icon', href: `${siteConfig.site.base}logo.svg` }]],
  async buildEnd({ outDir, site }) {
    await bundleRuntime(outDir);
    checkLinks(outDir, site.base);
  },
});
