// Tracing libraries such as Sentry replace the handlers of an object with proxies or bound functions that call them. Unlike an override, such
// a wrapper has no source text, and keeps the name of its target.

interface Handler {
  readonly name: string;
}

/** Gives a handler a name that no field or method of a subclass has. */
export const nameHandler = <Named extends Handler>(handler: Named, name: string): Named =>
  Object.defineProperty(handler, 'name', { value: `SnowglobeObject.${name}` });

/** Whether `value` is the handler, or a wrapper of it. */
export const isOrWraps = (value: unknown, handler: Handler): boolean =>
  value === handler ||
  (typeof value === 'function' && String(value).includes('[native code]') && value.name.endsWith(handler.name));

/**
 * Gives an object its own handler. Returns a function that tells whether something hides it, such as a field. A wrapper, of any kind, has
 * read the handler before replacing it.
 */
export function defineHandler(object: object, name: string, handler: Handler): () => boolean {
  let wasRead = false;
  const get = (): Handler => {
    wasRead = true;
    return handler;
  };
  const set = (value: unknown) => void Object.defineProperty(object, name, { value, writable: true });
  Object.defineProperty(object, name, { get, set, configurable: true });
  return () => !wasRead && Reflect.get(object, name) !== handler;
}
