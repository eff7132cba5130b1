// The entry for the panel of `snowglobe/console`. Here, `window` and `document` are those of its iframe: see ../embedded/plugin.ts.
import mono from '@fontsource-variable/atkinson-hyperlegible-mono/files/atkinson-hyperlegible-mono-latin-wght-normal.woff2';
import sans from '@fontsource-variable/atkinson-hyperlegible-next/files/atkinson-hyperlegible-next-latin-wght-normal.woff2';
import './style/tokens.css';
import './style/base.css';
import { render } from 'preact';
import type { EmbeddedConsole } from '../../pkg-config/src/tools/console/embedded.js';
import { App } from './app.js';
import { attach, detach } from './state/page-connection.js';
import { isCollapsed } from './state/visibility.js';

/** Styles and fonts are constructed, not loaded, so that the application's Content Security Policy need not allow them. */
function addStyles(css: string): void {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(css);
  document.adoptedStyleSheets = [sheet];
  for (const [family, base64] of Object.entries({ Next: sans, Mono: mono })) {
    const bytes = Uint8Array.fromBase64(base64);
    document.fonts.add(new FontFace(`Atkinson Hyperlegible ${family} Variable`, bytes, { weight: '200 800' }));
  }
}

export function start(css: string): EmbeddedConsole {
  addStyles(css);
  const root = document.body.appendChild(Object.assign(document.createElement('div'), { id: 'app' }));
  render(<App />, root);
  return {
    attach: (source) => void attach(source),
    setCollapsed(value) {
      isCollapsed.value = value;
    },
    unmount() {
      render(null, root);
      detach();
    },
  };
}
