// The region's acts by their names, from every view. Their keys work where one sees what they do.
import { computed, effect } from '@preact/signals';
import { type Command, offer } from '../../state/commands.js';
import { currentView } from '../../state/views.js';
import { playStory, shake } from './stage.js';
import { STORIES } from './stories.js';

const isShown = computed(() => currentView.value === 'region');

effect(() =>
  offer([
    {
      group: 'Region',
      name: 'Inject random faults',
      needs: 'faults',
      keywords: ['Shake', 'Chaos testing'],
      ...(isShown.value && { keys: 's' }),
      run: () => void shake(),
    },
    ...Object.entries(STORIES).map(
      ([id, { name }]): Command => ({ group: 'Scenario', name, needs: 'faults', run: () => void playStory(id) }),
    ),
  ]),
);
