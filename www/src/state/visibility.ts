// Background work stops while nobody can see the console.
import { computed, effect, signal } from '@preact/signals';

const isTabHidden = signal(document.hidden);
document.addEventListener('visibilitychange', () => {
  isTabHidden.value = document.hidden;
});

/** Whether the panel of `snowglobe/console` is collapsed. */
export const isCollapsed = signal(false);

export const isHidden = computed(() => isTabHidden.value || isCollapsed.value);

/** Runs `task` after each pause while the console is visible, until the returned function is called. `task` must not reject. */
export function repeatWhileVisible(pauseMs: number, task: () => Promise<unknown>): () => void {
  return effect(() => {
    if (isHidden.value) return;
    let isStopped = false;
    const run = async () => {
      await task();
      if (!isStopped) timer = setTimeout(run, pauseMs);
    };
    let timer = setTimeout(run, pauseMs);
    return () => {
      isStopped = true;
      clearTimeout(timer);
    };
  });
}
