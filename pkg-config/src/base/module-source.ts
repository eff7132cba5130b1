// The source of the wasm module. Each host's entry point (entries/) sets it once, with `provideModule`. Nothing is read or
// compiled then, so an import costs nothing and cannot fail. If a bundler keeps the module elsewhere, the application calls
// `provideModule` itself before it opens a database.

/** A `WebAssembly.Module`. It is typed as `object` because not every host declares that type. */
export type CompiledModule = object;

/** The module, its bytes, or the URL to fetch it from. */
export type ModuleSource = CompiledModule | ArrayBuffer | ArrayBufferView | URL | string | Response;

let provider: (() => ModuleSource | Promise<ModuleSource>) | undefined;

/**
 * Sets the source of the wasm module. The last call before the first database opens takes effect.
 *
 * @throws TypeError if `source` is not a function
 */
export function provideModule(source: () => ModuleSource | Promise<ModuleSource>): void {
  if (typeof source !== 'function')
    throw new TypeError("provideModule() expects a function: provideModule(() => '/path/to/module.wasm')");
  provider = source;
}

/** Gets the module from its provider. @throws Error if `provideModule` has not been called */
export async function providedModule(): Promise<ModuleSource> {
  if (provider === undefined) {
    throw new Error('no wasm module was provided: import "snowglobe" by its package name, or call provideModule() first');
  }
  const source = await provider();
  if (typeof source === 'string' || (typeof source === 'object' && source !== null)) return source;
  throw new TypeError(
    `The function passed to provideModule() returned ${source}: expected a WebAssembly.Module, bytes or a URL`,
  );
}
