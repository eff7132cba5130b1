// Where the page's requests go: to the endpoint that served it, or to a region in this browser.
import { signal } from '@preact/signals';
import { type Backend, UnavailableError } from '../backend/backend.js';
import { BrowserBackend } from '../backend/browser.js';
import { EndpointBackend } from '../backend/endpoint.js';
import { headerProblem, type Keys } from '../backend/signature.js';
import { recall, remember } from './memory.js';
import { sentenceOf, tell } from './notices.js';

export const backend = signal<Backend | undefined>(undefined);
/** False where a static host has served the page: then there is only the region in this browser. */
export const hasEndpoint = signal(false);
/** Why the region in this browser, which was chosen, cannot be opened in this tab. */
export const unavailable = signal<string | undefined>(undefined);
/** Set where the endpoint asks for keys: why it refused the ones that it was given, nothing if it was given none. */
export const keysWanted = signal<string | undefined>(undefined);

/** Why the target of `snowglobe/console` or `snowglobe console` cannot be shown. */
export interface Failure {
  readonly title: string;
  readonly cause?: string;
  readonly advice?: string;
  readonly retry?: () => Promise<void>;
}
export const failure = signal<Failure | undefined>(undefined);
/** Why the directory of `snowglobe console --write` accepts no writes at present, with the remedy. */
export const writeObstacle = signal<string | undefined>(undefined);
/** False if the console was opened for one target. */
export const hasChoice = signal(false);
export type Choice = 'endpoint' | 'browser';

const CHOICE = 'snowglobe-console-backend';
const KEYS = 'snowglobe-console-keys';
let browserRegion: Promise<BrowserBackend> | undefined;
/** Counts choices: what arrives for an earlier one comes too late. */
let choices = 0;

/** Connects to what was chosen last; at first to the endpoint that served the page, if there is one. */
export async function start(): Promise<void> {
  hasChoice.value = true;
  hasEndpoint.value = await new EndpointBackend(location.origin).isThere();
  // Somebody may have chosen meanwhile.
  if (choices > 0) return;
  await connect(hasEndpoint.value && recall(CHOICE) !== 'browser' ? 'endpoint' : 'browser');
}

/** Switches to the endpoint or to the region in this browser. If that one is not open yet, `isInMemory` opens it in memory. */
export async function connect(kind: Choice, isInMemory = false): Promise<void> {
  choices += 1;
  const choice = choices;
  try {
    const next = kind === 'endpoint' ? new EndpointBackend(location.origin, storedKeys()) : await openBrowserRegion(isInMemory);
    if (choice === choices) enter(kind, next);
  } catch (error) {
    if (choice !== choices) return;
    if (error instanceof UnavailableError) enter(kind, undefined, error.message);
    else tell({ kind: 'problem', text: sentenceOf(error) });
  }
}

function enter(kind: Choice, next: Backend | undefined, problem?: string): void {
  remember(CHOICE, kind);
  keysWanted.value = undefined;
  unavailable.value = problem;
  backend.value = next;
}

/** The region in this browser. One that could not be opened is tried again. */
function openBrowserRegion(isInMemory: boolean): Promise<BrowserBackend> {
  browserRegion ??= (isInMemory ? BrowserBackend.openInMemory() : BrowserBackend.open()).catch((error: unknown) => {
    browserRegion = undefined;
    throw error;
  });
  return browserRegion;
}

/** The keys that this page was given since it was opened. */
let given: Keys | undefined;

/** Signs all further requests of this tab to the endpoint. */
export async function signWith(keys: Keys): Promise<void> {
  given = keys;
  remember(KEYS, JSON.stringify(keys), 'sessionStorage');
  await connect('endpoint');
}

export function storedKeys(): Keys | undefined {
  if (given !== undefined) return given;
  try {
    const text = recall(KEYS, 'sessionStorage');
    const keys = text === undefined ? undefined : (JSON.parse(text) as Keys);
    // With such keys no request would be sent, so the endpoint would never ask for others.
    return keys && headerProblem(keys.accessKeyId + keys.region) === undefined ? keys : undefined;
  } catch {
    return undefined;
  }
}
