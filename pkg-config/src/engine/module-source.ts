// The place of the compiled module. The entry of each host (entries/) names it once, with `provideModule`. Nothing is read or
// compiled then, so an import costs nothing and cannot fail. If a bundler keeps the module elsewhere, the application calls
// `provideModule` itself before it opens a database.

/** A `WebAssembly.Module`. The type is `object`, because not every host declares the other one. */
export type CompiledModule = object;

/** The module, its bytes, or the address from which it is fetched. */
export type ModuleSource = CompiledModule | ArrayBuffer | ArrayBufferView | URL | string | Response | SplitModule;

/**
 * The module in two parts. To open a database and for the common operations on items, only the first is needed, which is half as large as the
 * whole.
 */
export class SplitModule {
  /**
   * @param primary the first part: its bytes, the response that brings them, or that part in two of its own
   * @param secondary returns the bytes of the second part, when one of its functions is called. If it throws, the database that was called fails
   * @param ahead gets the second part before anything needs it, so that nothing has to wait for it
   */
  constructor(
    readonly primary: ArrayBufferView | Response | SplitModule,
    readonly secondary: () => ArrayBufferView,
    readonly ahead?: () => Promise<ArrayBufferView | Response>,
  ) {}
}

let provider: (() => ModuleSource | Promise<ModuleSource>) | undefined;

/**
 * Says where the wasm module is. The last call before the first database is opened counts.
 *
 * @throws TypeError for anything but a function
 */
export function provideModule(source: () => ModuleSource | Promise<ModuleSource>): void {
  if (typeof source !== 'function')
    throw new TypeError("provideModule() takes a function: provideModule(() => '/where/it/is.wasm')");
  provider = source;
}

/** Gets the module. @throws Error when nobody has said how */
export async function providedModule(): Promise<ModuleSource> {
  if (provider === undefined) {
    throw new Error('no wasm module was provided: import "snowglobe" by its package name, or call provideModule() first');
  }
  const source = await provider();
  if (typeof source === 'string' || (typeof source === 'object' && source !== null)) return source;
  throw new TypeError(
    `The function that provideModule() was given returned ${source}: the module, its bytes or its address are due`,
  );
}
