// Runs one example, and sends its output to the page as Node would print it.

import { format } from 'node-inspect-extracted';
import { LOAD_FAILURE, type RunEvent, type RunRequest } from './messages.js';
import { moduleUrl } from './modules.js';

declare const README_PROGRAM: string;

const MAX_CALLS = 1_000;
const MAX_CHARACTERS = 100_000;
/** The package's message advises on bundlers, and the browsers' messages name a blob URL. Neither helps a reader. */
const FAILED_DOWNLOAD =
  /wasm module of \S+ was not found|compilation aborted|dynamically imported module|Importing a module script failed/;

let calls = 0;
let characters = 0;
let hasFailed = false;

/** A loop can continue until the page has terminated the worker, and must not flood the page meanwhile. */
function send(event: RunEvent): void {
  if (!hasFailed) postMessage(event);
  hasFailed ||= event.type === 'failed';
}

function print(type: 'stdout' | 'stderr', values: unknown[]): void {
  const text = format(...values);
  send({ type, text: text.slice(0, MAX_CHARACTERS - characters) });
  calls += 1;
  characters += text.length;
  if (calls > MAX_CALLS || characters > MAX_CHARACTERS)
    send({ type: 'failed', text: 'The program was stopped because it printed too much.' });
}

function hintOf(error: Error & { hint?: string }): string | undefined {
  const needsStorage = /(?:IndexedDB|OPFS) is not available|cannot store data in a directory/.test(error.message);
  return needsStorage ? "Examples on this site have no persistent storage. Use storage: 'memory'." : error.hint;
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return format('Uncaught', error);
  if (FAILED_DOWNLOAD.test(error.message)) return LOAD_FAILURE;
  const hint = hintOf(error);
  return `${error.name}: ${error.message}${hint ? `\nHint: ${hint}` : ''}`;
}

const fail = (error: unknown) => send({ type: 'failed', text: describe(error).slice(0, MAX_CHARACTERS) });

/** Without IndexedDB and OPFS, a database is in memory by default, as in Node, and even a terminated run leaves no data. */
function removeStorage(): void {
  for (let scope = globalThis; scope !== null; scope = Object.getPrototypeOf(scope)) Reflect.deleteProperty(scope, 'indexedDB');
  Reflect.deleteProperty(Object.getPrototypeOf(navigator), 'storage');
}

async function run({ code, files, usesReadme }: RunRequest): Promise<void> {
  const program = moduleUrl(code, files);
  removeStorage();
  if (usesReadme) await import(moduleUrl(`${README_PROGRAM};Object.assign(globalThis, { Snowglobe, db, doc })`));
  console.log = console.info = console.debug = (...values) => print('stdout', values);
  console.warn = console.error = (...values) => print('stderr', values);
  console.dir = console.table = (value: unknown) => print('stdout', [value]);
  await import(program);
  send({ type: 'finished' });
}

addEventListener('message', ({ data }) => run(data).catch(fail), { once: true });
addEventListener('unhandledrejection', ({ reason }) => fail(reason));
addEventListener('error', (event) => {
  event.preventDefault();
  fail(event.error);
});
