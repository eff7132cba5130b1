/** Inherited, so that the flag is not among the members of the public classes. */
const raw = Object.defineProperty({}, '__v_skip', { value: true, writable: true });

/**
 * Keeps Vue (and Alpine, which uses its reactivity) from wrapping instances in proxies, on which private fields throw. Svelte, Solid and
 * MobX leave instances of classes alone. The classes must have no base class.
 */
export function markRaw(classes: readonly { readonly prototype: object }[]): void {
  for (const { prototype } of classes) Object.setPrototypeOf(prototype, raw);
}
