// VitePress's default theme, with runnable examples and the console.

import type { Theme } from 'vitepress';
// VitePress has no licence file for its fonts.
import DefaultTheme from 'vitepress/theme-without-fonts';
import { LiveExample } from './example.js';
import { SampleConsole } from './sample-console.js';
import './pages.css';
import './tables.css';
import './example.css';

export default {
  extends: DefaultTheme,
  enhanceApp({ app }) {
    app.component('LiveExample', LiveExample).component('SampleConsole', SampleConsole);
  },
} satisfies Theme;
