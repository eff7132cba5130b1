// The orderly end of a process or thread in Node, Deno and Bun. Signals belong to the application.

import { isWorkerd } from './workerd.js';

export interface ExitWatcher {
  /** The event loop is empty. If this starts any work, it is called again afterwards. */
  onIdle(): void;
  /** The process ends, so only synchronous work is possible. */
  onExit(): void;
}

type Emitter = Partial<Record<'on' | 'off', (event: string, listener: () => void) => unknown>>;

const watchers = new Set<ExitWatcher>();

function onIdle(): void {
  for (const watcher of watchers) watcher.onIdle();
}

function onExit(): void {
  for (const watcher of watchers) watcher.onExit();
}

/** All watchers share one pair of listeners, because Node warns of more than ten. */
function setListeners(method: keyof Emitter): void {
  const { process } = globalThis as { process?: Emitter };
  process?.[method]?.('beforeExit', onIdle);
  process?.[method]?.('exit', onExit);
}

/** Returns the function that stops watching. */
export function watchExit(watcher: ExitWatcher): () => void {
  if (!isWorkerd && watchers.add(watcher).size === 1) setListeners('on');
  return () => {
    if (watchers.delete(watcher) && watchers.size === 0) setListeners('off');
  };
}
