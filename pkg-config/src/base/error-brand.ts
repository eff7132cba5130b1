// Each entry has its own copy of the error classes. A registered symbol lets `instanceof` match the errors of the other copies.

/** Subclasses inherit the check, and keep the standard one unless they are branded too. `name` is explicit, because bundlers rename classes. */
export function brand(Class: { readonly prototype: Error }, name: string): void {
  const key = Symbol.for(`snowglobe.${name}`);
  Object.defineProperty(Class.prototype, key, { value: true });
  Object.defineProperty(Class, Symbol.hasInstance, {
    value(value: Record<symbol, unknown> | undefined) {
      return this === Class ? value?.[key] === true : Object[Symbol.hasInstance].call(this, value);
    },
  });
}
