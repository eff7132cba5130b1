// The module that www/embedded/plugin.ts builds into the package's `console` folder.

export interface EmbeddedConsole {
  /** Shows a database in place of the previous one. */
  attach(source: unknown): void;
  setCollapsed(isCollapsed: boolean): void;
  /** Ends all use of the database. */
  unmount(): void;
}

/** Renders a new instance of the console into an empty same-origin iframe. */
export function mount(frame: Window): EmbeddedConsole;
