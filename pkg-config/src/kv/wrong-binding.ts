// Recognises what a Worker may pass by mistake in place of a Durable Object namespace. It tests methods, because development servers and
// tracing libraries wrap bindings in proxies.

/** Describes the binding for an error message. Undefined for a namespace, and for anything that is not a known binding. */
export function wrongBinding(binding: unknown): string | undefined {
  const has = (...names: string[]): boolean => names.every((name) => typeof Object(binding)[name] === 'function');
  if (has('idFromName')) {
    // These appear to have every method.
    const isFetcher = Reflect.has(Object.getPrototypeOf(binding) ?? {}, 'fetch');
    return isFetcher ? 'a stub or a service binding' : undefined;
  }
  if (has('getWithMetadata')) return 'a Workers KV namespace';
  if (has('prepare', 'batch')) return 'a D1 database';
  return has('head', 'createMultipartUpload') ? 'an R2 bucket' : undefined;
}
