// Every action that writes, from its start. An undo reverts exactly one of them, or says why it cannot. It never moves on to an older one.
import { signal } from '@preact/signals';
import type { Backend } from '../backend/backend.js';
import { backend } from './connection.js';
import { type Choice, dismiss, type Notice, notice, sentenceOf, tell } from './notices.js';
import { once } from './once.js';
import { Writer } from './writer.js';

export interface Task {
  readonly table: string;
  /** The action while it runs, such as `Deleting 3 items`. */
  readonly label: string;
  /** Default: the database that the page shows. */
  readonly region?: Backend | undefined;
}

/** What an action has done. */
export interface Outcome extends Pick<Notice, 'text' | 'list'> {
  /** True if it has done only a part. */
  readonly isProblem?: boolean;
  /** True if the view shows the result, so that it needs no notice. */
  readonly isQuiet?: boolean;
  /** Absent if it cannot be undone. */
  readonly undo?: Undo | undefined;
}

/** Resolves to undefined if it has changed nothing, and the view says why. */
export type Work = (writer: Writer) => Promise<Outcome | undefined>;

/** Reverts an action, and may return its own notice. After a failure, the next call continues it. */
// biome-ignore lint/suspicious/noConfusingVoidType: most have no return statement
export type Undo = (writer: Writer) => Promise<Notice | void>;

/** An undo has found later changes. `rest` reverts only what they have not touched. */
export class UndoConflictError extends Error {
  constructor(
    message: string,
    readonly rest?: { readonly label: string; readonly undo: Undo },
  ) {
    super(message);
  }
}

interface Entry {
  readonly table: string;
  readonly writer: Writer;
  /** Resolves when the action has ended. */
  readonly ended: Promise<void>;
  text: string;
  state: 'running' | 'done' | 'failed' | 'unchanged';
  undo?: Undo | undefined;
}

const ENTRIES_MAX = 50;
/** A quicker action shows no progress, which would only flicker. */
const PROGRESS_DELAY_MS = 400;
const UNCERTAIN = 'The last write was not confirmed, and may have been applied.';

const entries = signal<readonly Entry[]>([]);
/** The entries whose undo is running or waiting. */
const requested = new Set<Entry>();
/** Resolves to false if the last requested undo has reverted nothing. */
let queue = Promise.resolve(true);

/** The progress of the actions and undos that are running. */
export const running = signal<ReadonlyMap<Writer, string>>(new Map());
/** Counts the attempts to undo. */
export const undone = signal(0);

/** Runs an action, and records it. Controls use `Action`, which calls this. */
export async function record({ table, label, region: chosen }: Task, work: Work): Promise<void> {
  const region = chosen ?? backend.peek() ?? (await once(() => backend.value));
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  const { writer, finish } = begin(region, `${label} (table ${table})`);
  const entry: Entry = { table, writer, ended, text: label, state: 'running' };
  entries.value = [...entries.peek().filter(({ state }) => state !== 'unchanged'), entry].slice(-ENTRIES_MAX);
  const endAs = (state: Entry['state']) => {
    entry.state = writer.hasWritten || writer.isUncertain ? state : 'unchanged';
    end();
  };
  let outcome: Outcome | undefined;
  try {
    outcome = await work(writer).finally(finish);
  } catch (error) {
    endAs('failed');
    throw writer.isUncertain ? new Error(joined(sentenceOf(error), UNCERTAIN)) : error;
  }
  entry.text = outcome?.text ?? label;
  entry.undo = outcome?.undo;
  endAs('done');
  if (outcome !== undefined) announce(entry, outcome);
}

/** Creates a writer, whose progress is shown until `finish` has resolved. */
function begin(region: Backend, label: string): { writer: Writer; finish: () => Promise<void> } {
  let text = `${label}…`;
  const show = () => {
    running.value = new Map(running.peek()).set(writer, text);
  };
  const writer: Writer = new Writer(region, (progress) => {
    text = `${label}: ${progress}…`;
    if (running.peek().has(writer)) show();
  });
  const timer = setTimeout(show, PROGRESS_DELAY_MS);
  const finish = async () => {
    if (writer.hasWritten) await writer.flush();
    clearTimeout(timer);
    running.value = new Map([...running.peek()].filter(([other]) => other !== writer));
  };
  return { writer, finish };
}

function announce(entry: Entry, { text, list, isProblem = false, isQuiet = false }: Outcome): void {
  if (!isQuiet || entry.writer.storageProblem !== undefined) {
    const choices = entry.state === 'done' && entry.undo !== undefined ? [undoChoice(entry)] : [];
    tellOf(entry.writer, { kind: isProblem ? 'problem' : 'done', text, table: entry.table, choices, ...(list && { list }) });
  }
  // Its Undo button would seem to belong to this action.
  else if (notice.peek()?.choices?.length) dismiss();
}

/** Shows a notice, with the writer's warnings. */
function tellOf({ isUncertain, storageProblem }: Writer, told: Notice): void {
  const warnings = [
    ...(isUncertain ? [UNCERTAIN] : []),
    ...(storageProblem ? [`The latest changes exist only in this tab. They could not be saved: ${storageProblem}`] : []),
  ];
  tell(warnings.length === 0 ? told : { ...told, kind: 'problem', text: joined(told.text, ...warnings) });
}

function joined(...sentences: readonly string[]): string {
  return sentences.map((sentence) => sentence.replace(/\.?$/, '.')).join(' ');
}

/** Undoes the last action. If it is still running, that waits for its end. */
export function undoLast(): void {
  const entry = entries.peek().findLast((one) => !requested.has(one));
  if (entry !== undefined) request(entry);
  else void queue.then((isUndone) => (isUndone || entries.peek().length === 0) && tell(NOTHING));
}

const NOTHING: Notice = { kind: 'done', text: 'Nothing to undo' };

/** Undos run in the order of their requests. One that fails cancels those that wait, because they are for older actions. */
function request(entry: Entry, instead?: Undo): void {
  if (requested.has(entry) || !entries.peek().includes(entry)) return;
  if (requested.size === 0) queue = Promise.resolve(true);
  requested.add(entry);
  queue = queue.then((mayRun) => mayRun && revert(entry, instead)).finally(() => requested.delete(entry));
}

async function revert(entry: Entry, instead: Undo | undefined): Promise<boolean> {
  entry.writer.isCancelled = true;
  await entry.ended;
  const { table, text, state, undo } = entry;
  if (state === 'unchanged') {
    remove(entry);
    tell({ kind: 'done', text: `Nothing was undone, because the last action changed nothing: ${text}`, table });
    return false;
  }
  const refuse = (reason: string, ...choices: Choice[]): Notice => ({
    kind: 'problem',
    text: `Could not undo: ${text}. Reason: ${reason}`,
    table,
    choices: [...choices, { label: 'Skip', run: () => skip(entry) }],
  });
  const region = backend.peek();
  if (undo === undefined) {
    tell(refuse(state === 'failed' ? 'it failed, and its result is unknown' : 'this action cannot be undone'));
    return false;
  }
  if (region === undefined || !isSameDatabase(region, entry.writer.region)) {
    tell(refuse(`it changed another database, ${entry.writer.region.label}`, undoChoice(entry)));
    return false;
  }
  dismiss();
  const { writer, finish } = begin(region, `Undoing: ${text} (table ${table})`);
  try {
    const own = await (instead ?? undo)(writer).finally(finish);
    remove(entry);
    tellOf(writer, { table, ...(own ?? { kind: 'done', text: `Undone: ${text}` }) });
    return true;
  } catch (error) {
    const rest = error instanceof UndoConflictError ? error.rest : undefined;
    const choice = rest === undefined ? undoChoice(entry) : { label: rest.label, run: () => request(entry, rest.undo) };
    tellOf(writer, refuse(sentenceOf(error), choice));
    return false;
  } finally {
    undone.value += 1;
  }
}

/** A page has one server, to which each sign-in makes a new connection. */
function isSameDatabase(one: Backend, other: Backend): boolean {
  return one === other || (one.kind === other.kind && (one.kind === 'endpoint' || one.kind === 'proxy'));
}

function undoChoice(entry: Entry): Choice {
  return { label: 'Undo', run: () => request(entry), keys: () => (entries.value.at(-1) === entry ? 'mod+z' : undefined) };
}

/** Gives up an undo, and shows which action is next. */
function skip(entry: Entry): void {
  remove(entry);
  const next = entries.peek().at(-1);
  if (next === undefined) tell(NOTHING);
  else tell({ kind: 'done', text: `Previous action: ${next.text}`, table: next.table, choices: [undoChoice(next)] });
}

function remove(entry: Entry): void {
  entries.value = entries.peek().filter((other) => other !== entry);
}
