// The element that holds the console in an application's page. A shadow root and an iframe keep styles and key presses apart. The console
// gets the database by reference, so there is no message listener that another origin could reach.
import type { EmbeddedConsole } from './embedded.js';

// The host lies after the body, out of flow. Its spacer lets the end of the page scroll above the panel.
const STYLES = `
:host { all: initial !important; position: absolute !important; z-index: 2147483647 !important; }
@media print { section { visibility: hidden; } }
@media screen { section:not(.collapsed) + span { display: block; width: 1px; } }
section, span { height: max(55dvh, min(440px, 100dvh)); }
section { position: fixed; inset: auto 0 0; display: flex; flex-direction: column;
  background: #14222a; color: #e6eef1; box-shadow: 0 0 0 1px #5b7280, 0 0 16px #0004; font: 13px system-ui, sans-serif; direction: ltr; }
div { display: flex; align-items: center; }
b { flex: 1; padding: 0 14px; }
button { padding: 7px 14px; border: 0; background: none; color: inherit; font: inherit; cursor: pointer; outline-offset: -3px; }
button:hover { background: #fff2; }
iframe { flex: 1; width: 100%; min-height: 0; border: 0; }
.maximized { height: 100%; }
.collapsed { inset: auto 12px 12px auto; height: auto; border-radius: 8px; }
.collapsed :is(b, iframe, button:not([aria-expanded])) { display: none; }`;

function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  ...children: (Node | string)[]
): HTMLElementTagNameMap[Tag] {
  const created = document.createElement(tag);
  created.append(...children);
  return created;
}

const TITLE = 'Snowglobe console';
/** Holds the user's choice, because a development server reloads the page after many edits. */
const COLLAPSED_KEY = 'snowglobe.console.collapsed';

function withSessionStorage<Result>(use: (storage: Storage) => Result): Result | undefined {
  try {
    return use(sessionStorage);
  } catch {
    // The storage is blocked or full.
    return undefined;
  }
}

export class Panel {
  /** The argument of `openConsole()`. */
  source: unknown;
  readonly #host = document.createElement('snowglobe-console');
  readonly #title = element('b', TITLE);
  readonly #toggle = element('button');
  readonly #section: HTMLElement;
  #isCollapsed = false;
  #loading: Promise<void> | undefined;
  #console: EmbeddedConsole | undefined;

  constructor(isCollapsed: boolean) {
    const resize = element('button', 'Maximize');
    this.#section = element('section', element('div', this.#title, resize, this.#toggle));
    this.#section.ariaLabel = TITLE;
    resize.onclick = () => {
      resize.textContent = this.#section.classList.toggle('maximized') ? 'Restore size' : 'Maximize';
    };
    this.#toggle.onclick = () => {
      this.#setCollapsed(!this.#isCollapsed);
      withSessionStorage((storage) => storage.setItem(COLLAPSED_KEY, String(this.#isCollapsed)));
    };
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(STYLES);
    const root = this.#host.attachShadow({ mode: 'open' });
    root.adoptedStyleSheets = [sheet];
    root.append(this.#section, element('span'));
    const saved = withSessionStorage((storage) => storage.getItem(COLLAPSED_KEY));
    this.#setCollapsed(saved ? saved === 'true' : isCollapsed);
  }

  show(source: unknown): void {
    // Outside the body, whose children the application lays out and replaces.
    if (!this.#host.isConnected) document.documentElement.append(this.#host);
    if (source !== this.source) this.#console?.attach(source);
    this.source = source;
  }

  remove(): void {
    this.#unmount();
    this.#host.remove();
  }

  #unmount(): void {
    this.#console?.unmount();
    this.#console = undefined;
  }

  #setCollapsed(isCollapsed: boolean): void {
    this.#isCollapsed = isCollapsed;
    this.#section.classList.toggle('collapsed', isCollapsed);
    this.#toggle.textContent = isCollapsed ? TITLE : 'Collapse';
    this.#toggle.ariaExpanded = String(!isCollapsed);
    this.#console?.setCollapsed(isCollapsed);
    if (isCollapsed) return;
    this.#loading ??= this.#load().catch((error) => {
      this.#title.textContent = `The Snowglobe console could not be loaded: ${error}`;
    });
  }

  async #load(): Promise<void> {
    // This path also holds in the package, from `dist/console.js`.
    const { mount } = await import('../console/embedded.js');
    const frame = element('iframe');
    frame.title = TITLE;
    // Without a source, the document would be in quirks mode.
    frame.srcdoc = `<!doctype html><html lang="en"><title>${TITLE}</title>`;
    // An iframe gets a new document whenever it is inserted.
    frame.onload = () => {
      const view = frame.contentWindow!;
      this.#unmount();
      this.#console = mount(view);
      this.#console.setCollapsed(this.#isCollapsed);
      this.#console.attach(this.source);
      view.addEventListener('pagehide', ({ persisted }) => persisted || this.#unmount());
    };
    this.#section.append(frame);
  }
}
