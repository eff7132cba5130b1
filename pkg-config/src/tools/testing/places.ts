// The source locations of requests.
//
// When an AWS SDK request reaches the database, the stack holds only the functions that await it. A helper that returns the promise, or a
// caller that passes a callback, is gone. So a traced run records the stack wherever a promise or timer is created, and follows these
// records back from the request to the application's synchronous call.
import { currentResource, enableHook } from './context.js';

/** A source location as it is shown: `src/cart.ts:42`. */
export type Place = string;

/** Where a request was made. */
export interface Origin {
  /** The application's places, innermost first. */
  readonly places: readonly Place[];
  /** The same as lines of a stack trace. */
  readonly frames: readonly string[];
  /** The place in a library that made the request for the application. */
  readonly library?: Place | undefined;
}

/** A stack, and the record of the asynchronous operation during which it was taken. */
interface Trace {
  readonly stack: Error;
  readonly parent: Trace | undefined;
  frames?: readonly Frame[];
}

interface Frame {
  readonly line: string;
  readonly path: string;
  readonly row: string;
  readonly owner: 'application' | 'library' | 'sdk' | 'host';
  /** Whether the function only awaits the result. */
  readonly isAwaiting: boolean;
}

/** How far the application's frames may lie below those of the AWS SDK. */
const FRAMES_MAX = 100;
/** Bounds the memory of a scenario that does not terminate. */
const TRACES_MAX = 100_000;
/** How many asynchronous steps may lie between a call and its request. */
const STEPS_MAX = 200;

/** Takes the current stack. Formatting it costs more, and happens when it is first read. */
export function takeStack(): Error {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = FRAMES_MAX;
  const stack = new Error('stack');
  Error.stackTraceLimit = limit;
  return stack;
}

const traces = new WeakMap<object, Trace>();

function takeTrace(): Trace {
  const resource = currentResource();
  return { stack: takeStack(), parent: resource && traces.get(resource) };
}

/** The type of the async resource that carries an intercepted request through Node's HTTP client. */
export const INTERCEPTED = 'SnowglobeRequest';

/** Records stacks until the returned function is called: for all asynchronous operations, or only for intercepted requests. */
export function startTracing(isExact: boolean): (() => void) | undefined {
  let count = 0;
  return enableHook({
    init(_id, type, _trigger, resource) {
      if ((isExact || type === INTERCEPTED) && count++ < TRACES_MAX) traces.set(resource, takeTrace());
    },
  });
}

let supplied: readonly Place[] | undefined;

/** Makes a request whose places, innermost first, are known without a stack. `call` must reach the engine synchronously. */
export function withPlaces<Result>(places: readonly Place[], call: () => Result): Result {
  supplied = places;
  try {
    return call();
  } finally {
    supplied = undefined;
  }
}

/** Captures the origin of the current request. The returned function parses it on first use. */
export function captureOrigin(isFromSdk: boolean): () => Origin {
  const places = supplied;
  if (places !== undefined) return () => ({ places, frames: [] });
  const trace = takeTrace();
  let origin: Origin | undefined;
  return () => {
    origin ??= originOf(trace, isFromSdk);
    return origin;
  };
}

function originOf(trace: Trace, isFromSdk: boolean): Origin {
  let library: Frame | undefined;
  for (const frames of (isFromSdk && stacksFromSend(trace)) || stacksFrom(trace)) {
    const caller = frames.find(({ owner, isAwaiting }) => owner === 'application' && !isAwaiting);
    const callees = caller === undefined ? frames : frames.slice(0, frames.indexOf(caller));
    library ??= callees.find(({ owner, isAwaiting }) => owner === 'library' && !isAwaiting);
    if (caller !== undefined) return originIn(frames, library);
  }
  // Without records, the functions that await the request are the best guess.
  for (const frames of stacksFrom(trace)) {
    if (frames.some(({ owner }) => owner === 'application')) return originIn(frames, library);
    library ??= frames.find(({ owner }) => owner === 'library');
  }
  return originIn([], library);
}

/** The stacks that lead to a trace, latest first. */
function* stacksFrom(latest: Trace | undefined): Generator<readonly Frame[]> {
  for (let trace = latest, steps = 0; trace !== undefined && steps < STEPS_MAX; trace = trace.parent, steps += 1) {
    yield framesOf(trace);
  }
}

/** The same from the AWS SDK's `send()` on. This skips the application's own middleware, which all requests pass. */
function stacksFromSend(latest: Trace): Iterable<readonly Frame[]> | undefined {
  const isSend = ({ owner, line, isAwaiting }: Frame): boolean => owner === 'sdk' && !isAwaiting && /\.send \(/.test(line);
  const stacks = stacksFrom(latest);
  for (let next = stacks.next(); next.done !== true; next = stacks.next()) {
    const frames = next.value;
    const at = frames.findIndex(isSend);
    if (at >= 0) return prepend(frames.slice(at), stacks);
  }
  return undefined;
}

function* prepend<Item>(first: Item, rest: Iterable<Item>): Generator<Item> {
  yield first;
  yield* rest;
}

function framesOf(trace: Trace): readonly Frame[] {
  trace.frames ??= parseStack(trace.stack);
  return trace.frames;
}

function originIn(all: readonly Frame[], library?: Frame): Origin {
  const first = all.findIndex(({ owner }) => owner === 'application');
  // This package has called the scenario. The frames beyond it are those of the caller of `shake`, which made no request.
  const end = all.findIndex(({ path }, at) => at > first && isOwn(path));
  const frames = all.slice(0, end < 0 ? undefined : end).filter(({ owner }) => owner === 'application');
  const places = frames.map(({ path, row }) => `${shortPath(path)}:${row}`);
  return {
    places: places.filter((place, n) => place !== places[n - 1]),
    frames: frames.map(({ line }) => line),
    library: library && `${library.path.split(PACKAGES).at(-1)}:${library.row}`,
  };
}

/** The application's places on a stack, innermost first. */
export const placesOn = (error: Error): readonly Place[] => originIn(parseStack(error)).places;

/** The application's lines of an error's stack trace. */
export const framesOn = (error: unknown): readonly string[] => originIn(parseStack(error)).frames;

/** The stack line of the AWS SDK function that has called into this package, if one has. */
export function sdkCaller(): string | undefined {
  const caller = parseStack(takeStack()).find(({ owner }) => owner !== 'host');
  return caller?.owner === 'sdk' ? caller.line : undefined;
}

function parseStack(error: unknown): Frame[] {
  const { stack } = (error ?? {}) as { stack?: unknown };
  return (typeof stack === 'string' ? stack.split('\n') : []).flatMap((line) => {
    const location = locationIn(line);
    return location ? { line, ...location, owner: ownerOf(location.path), isAwaiting: /^\s*at async /.test(line) } : [];
  });
}

/** A frame ends in its row and column. V8 writes `at name (path:1:2)` or `at path:1:2`, JavaScriptCore `name@path:1:2`. */
const END = /:(\d+):\d+\)?$/;

function locationIn(line: string): { path: string; row: string } | undefined {
  const frame = line.trim();
  const end = END.exec(frame);
  if (end === null) return undefined;
  const front = frame.slice(0, end.index);
  const path = frame.endsWith(')') ? front.slice(front.lastIndexOf(' (') + 2) : front.replace(/^at (async )?|^[^/@]*@/, '');
  return { path: pathOf(path), row: end[1]! };
}

/** Removes the URL scheme, and the query that a development server adds. */
function pathOf(address: string): string {
  const bare = address
    .replace(/^file:\/\//, '')
    .replace(/[?#].*$/, '')
    .replaceAll('\\', '/');
  try {
    return decodeURI(bare);
  } catch {
    return bare;
  }
}

/** The folder of this package as stacks name it, which may differ from `import.meta.url`. */
const ownFolder = (new Error('stack').stack ?? '')
  .split('\n')
  .map((line) => locationIn(line)?.path.replace(/(?:chunks\/)?[^/]*$/, ''))
  .find((folder) => folder !== undefined);

const isOwn = (path: string): boolean => ownFolder !== undefined && path.startsWith(ownFolder);

const PACKAGES = '/node_modules/';

function ownerOf(path: string): Frame['owner'] {
  if (/^(node|ext|bun|deno|internal|native|wasm):|^(native|unknown|<anonymous>)/.test(path)) return 'host';
  if (isOwn(path)) return 'host';
  if (/\/(@smithy|@aws-sdk|node_modules\/aws-sdk)\//.test(path)) return 'sdk';
  return path.includes(PACKAGES) ? 'library' : 'application';
}

/** The path relative to the working directory; for a file outside of it, the file name. */
function shortPath(path: string): string {
  const folder = `${workingFolder()}/`;
  const at = path.indexOf(folder);
  if (folder !== '/' && at >= 0 && at <= 1) return path.slice(at + folder.length);
  return path.slice(path.lastIndexOf('/') + 1);
}

/** Empty if the host has none, or if Deno lacks the permission. */
function workingFolder(): string {
  try {
    return globalThis.process.cwd().replaceAll('\\', '/');
  } catch {
    return '';
  }
}
