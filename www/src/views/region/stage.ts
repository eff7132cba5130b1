// Plays stories, and shakes the globe. One at a time: the next one ends what the last one has done.
import { signal } from '@preact/signals';
import type { ClusterNetwork } from '../../backend/cluster.js';
import { act, healAll, setNetwork } from '../../state/control.js';
import { GENTLE, type Load, load, NO_LOAD, setLoad } from '../../state/load.js';
import { moment, show } from '../../state/player.js';
import { frame, mayControl, until } from '../../state/region.js';
import { go, note, route } from '../../state/route.js';
import { isSnowy, makeSnowfall, SNOWFALL } from '../../state/snowfall.js';
import { explain } from './caption.js';
import { STORIES, type Stage, type Story } from './stories.js';

const NOT_NOW = { name: 'Cancel', run: () => explain() };
const SHAKE = 'shake';
const SHAKE_TITLE = 'Inject random faults';
const SHAKE_SUMMARY = 'Ten seconds of replica failures, network partitions and latency.';
const SEEDS = 10_000;
const PATIENCE_MS = 60_000;

/** What is played: the name of a story, or `shake`. */
export const played = signal<string | undefined>(undefined);
let plays = 0;

/** Thrown in a story that is over, because another one has begun. */
class Over extends Error {}

/** The story that the page has spoken of last. */
let met: string | undefined;

/** Tells what the story of an address would do, and waits for a press: an address must not break anything by itself. */
export function meetStory(id: string, seed: number): void {
  const story = STORIES[id];
  if (id === met || (story === undefined && id !== SHAKE)) return;
  met = id;
  const play = () => void (id === SHAKE ? shake(seed) : playStory(id, seed));
  const words = story?.words ?? SHAKE_SUMMARY;
  explain({ title: story?.name ?? SHAKE_TITLE, words, choices: [{ name: 'Run', run: play }, NOT_NOW] });
}

export async function playStory(id: string, seed = newSeed()): Promise<void> {
  const story = STORIES[id];
  if (story === undefined || !isReady(id, seed)) return;
  if (!isSnowy.value) {
    const agree = async () => {
      explain({ title: story.name, words: `Creating the table ${SNOWFALL}…` });
      if (await makeSnowfall(() => setLoad(GENTLE))) await playStory(id, seed);
    };
    explain({
      title: story.name,
      words: `This scenario creates the table ${SNOWFALL} for its load. Your tables' items are not changed.`,
      choices: [{ name: 'Create table and run', run: () => void agree() }, NOT_NOW],
    });
    return;
  }
  const isOver = await begin(id);
  try {
    await story.run(stageOf(story, seed, isOver));
  } catch (error) {
    if (!(error instanceof Over)) throw error;
  }
  if (isOver()) return;
  played.value = undefined;
  await restoreWeather();
}

/** Ten seconds of faults that follow from a seed, as a test can have them. */
export async function shake(seed = newSeed()): Promise<void> {
  if (!isReady(SHAKE, seed)) return;
  const isOver = await begin(SHAKE);
  const code = `await db.cluster.shake({ seed: ${seed} })`;
  explain({ title: `Injecting faults, seed ${seed}.`, words: `${SHAKE_SUMMARY} In a test:`, code });
  const isWell = await act('shake', { seed });
  if (isOver()) return;
  played.value = undefined;
  if (isWell)
    explain({
      title: 'Recovered.',
      words: `Requests were delayed, but none was lost. Seed ${seed} reproduces these faults in a test:`,
      code,
    });
}

/** Ends all faults, the story and the load. */
export async function calm(): Promise<void> {
  plays += 1;
  played.value = undefined;
  note({ story: undefined, seed: undefined });
  setLoad(NO_LOAD);
  if (await healAll()) explain({ title: 'Reset.', words: 'All replicas are up, and the network has no faults or latency.' });
}

/** Stories control the region, which works in the present only. They are seen in the region, at an address of their own. */
function isReady(id: string, seed: number): boolean {
  met = id;
  const address = { story: id, seed: String(seed) };
  if (route.value.path[0] === 'region') note({ ...address, t: undefined });
  else go(['region'], address);
  show();
  return mayControl.value;
}

/** The weather before the first of several stories that follow each other. */
let weather: { readonly load: Load; readonly network: ClusterNetwork | undefined } | undefined;

/** Begins to play, and ends what is played. Answers what tells whether something else has begun since. */
async function begin(id: string): Promise<() => boolean> {
  plays += 1;
  const play = plays;
  const isLast = played.value === undefined;
  played.value = id;
  if (isLast) weather = { load: load.value, network: frame.value?.network };
  // The last story may have left something broken.
  else if ((await act('restart')) && (await act('resume'))) await restoreWeather();
  return () => play !== plays;
}

async function restoreWeather(): Promise<void> {
  const { latencyMs = [0, 0], loss = 0, reorder = 0 } = weather?.network ?? {};
  setLoad({ ...(weather === undefined || weather.load.writes === 0 ? GENTLE : weather.load), isHot: false });
  await setNetwork({ latencyMs, loss, reorder });
}

function stageOf({ name }: Story, seed: number, isOver: () => boolean): Stage {
  const check = () => {
    if (isOver()) throw new Over();
  };
  /** Nothing can be done in the past: a story waits for whoever looks back. */
  const present = async () => {
    while (!isOver() && moment.value !== undefined) await until(() => isOver() || moment.value === undefined, PATIENCE_MS);
    check();
  };
  let draws = seed;
  return {
    say(words) {
      check();
      explain({ title: `${name}.`, words });
    },
    async pause(ms) {
      await new Promise((resolve) => setTimeout(resolve, ms));
      await present();
    },
    async until(isSo) {
      const answer = await until(() => isOver() || isSo(), PATIENCE_MS);
      await present();
      return answer;
    },
    one(things) {
      draws = (Math.imul(draws, 0x9e3779b1) + 0x7f4a7c15) >>> 0;
      return things[draws % things.length];
    },
  };
}

function newSeed(): number {
  return 1 + Math.floor(Math.random() * SEEDS);
}
