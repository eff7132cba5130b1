// Shows the console's panel while its page is open.

import { withBase } from 'vitepress';
import { defineComponent, h, onMounted, onUnmounted, ref } from 'vue';

export const SampleConsole = defineComponent(() => {
  const status = ref('Loading the console…');
  const left = new Promise<void>((resolve) => onUnmounted(resolve));

  onMounted(async () => {
    try {
      const sample: typeof import('../../runtime/sample.js') = await import(
        /* @vite-ignore */ withBase('/runtime/js/sample.js')
      );
      const db = await sample.openSample();
      const panel = sample.openConsole(db);
      status.value = '';
      await left;
      panel.close();
      await db.close();
    } catch (error) {
      status.value = `The console could not be loaded: ${error}`;
    }
  });

  return () => h('p', { role: 'status' }, status.value);
});
