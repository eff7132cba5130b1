// Finds the module's files for the entries. A bundler may have moved the code away from them, or removed `import.meta`. Test
// runners that simulate a page run the code for pages in Node. An error appears when the first database is opened, never while
// the package is imported.

import { ModuleLoadError } from '../base/errors.js';
import { isNode, nodeModule } from '../base/node-modules.js';
import { provideModule, SplitModule } from './module-source.js';

type Address = URL | string;

/**
 * Addresses by `new URL('...', import.meta.url)`, which bundlers know where they see it written like this. They are functions, since it
 * throws where there is no `import.meta`.
 */
export interface ModuleAddresses {
  readonly whole: () => Address;
  /** The module in parts, for Node and Bun, which can read a file in the middle of a call. Browsers ignore it. */
  readonly parts?: Parts;
  /** The code of the entry itself. */
  readonly code: () => Address;
}

interface Parts {
  readonly primary: () => Address;
  readonly secondary: () => Address;
  /** What is missing of a first part that only opens a database and puts the first items. */
  readonly rest?: () => Address;
}

/** The name under which the package exports the module, and the file's name behind it. */
const PUBLISHED = 'snowglobe/snowglobe_wasm_bg.wasm';
const FILE = 'snowglobe_wasm_bg.wasm';

/** The folder of a bundle that is CommonJS. */
declare const __dirname: string | undefined;

/** Provides the module from where its files are. For entries; applications call `provideModule`. */
export function provideFiles(addresses: ModuleAddresses): void {
  const { parts, whole, code } = addresses;
  const beside = () => new URL(FILE, code());
  provideModule(async () => {
    if (!isNode()) return firstFound([whole, beside]);
    return (parts && readParts(parts)) ?? firstFound([whole, beside, besideBundle, () => installed(code)]);
  });
}

/**
 * The parts, read at once where the host has the means (Node 20.16): compiling takes longer than reading and waits for nobody either. An
 * import of `node:fs` would load Node's streams, 2 ms that nothing here needs. Undefined where they are not.
 */
function readParts({ primary, secondary, rest }: Parts): SplitModule | undefined {
  const read = process.getBuiltinModule?.('node:fs').readFileSync;
  if (read === undefined) return undefined;
  try {
    const first = read(primary());
    return new SplitModule(rest ? new SplitModule(first, () => read(rest())) : first, () => read(secondary()));
  } catch {
    return undefined;
  }
}

function besideBundle(): string {
  if (typeof __dirname !== 'string') throw new Error('not running as CommonJS');
  return `${__dirname}/${FILE}`;
}

/** The file of the installed package, as seen from the bundle, or else from where the program was started. */
async function installed(code: () => Address): Promise<string> {
  const { createRequire } = await nodeModule('node:module');
  const resolveFrom = (place: Address) => createRequire(place).resolve(PUBLISHED);
  try {
    return resolveFrom(typeof __dirname === 'string' ? `${__dirname}/` : code());
  } catch {
    return resolveFrom(`${process.cwd()}/`);
  }
}

/** What the first of several addresses leads to that leads anywhere. */
async function firstFound(places: readonly (() => Address | Promise<Address>)[]): Promise<ArrayBufferView | Response> {
  const failures: unknown[] = [];
  for (const place of places) {
    try {
      return await moduleAt(await place());
    } catch (error) {
      failures.push(error);
    }
  }
  // The first address is the one that should have been right.
  const [first] = failures;
  throw first instanceof ModuleLoadError ? first : notFound('the bundler did not emit its URL', first);
}

/**
 * The module at an address, or at a path in Node.
 *
 * @throws ModuleLoadError that says what is there instead, and how to provide the module
 */
export async function moduleAt(address: Address): Promise<ArrayBufferView | Response> {
  const text = String(address);
  const isElsewhere = /^(?!file:)[a-z][a-z\d+.-]+:/i.test(text);
  try {
    if (isNode() && !isElsewhere) return await readFile(text);
    const response = await fetch(address);
    // Servers of single-page applications answer with their page for whatever they do not know.
    const isPage = response.headers.get('content-type')?.startsWith('text/html') === true;
    if (response.ok && !isPage) return response;
    throw new Error(isPage ? `${text} is an HTML page` : `${text} returned HTTP ${response.status}`);
  } catch (cause) {
    throw notFound((cause as Error).message, cause);
  }
}

async function readFile(place: string): Promise<ArrayBufferView> {
  const [files, { fileURLToPath }] = await Promise.all([nodeModule('node:fs/promises'), nodeModule('node:url')]);
  return files.readFile(place.startsWith('file:') ? fileURLToPath(place) : place);
}

function notFound(reason: string, cause: unknown): ModuleLoadError {
  return new ModuleLoadError(
    `The wasm module of snowglobe was not found: ${reason}. After a network or server failure, open the database again. Otherwise copy the package's ${PUBLISHED} next to the bundle, or call provideModule(() => '/path/to/module.wasm') before opening the first database`,
    cause,
  );
}
