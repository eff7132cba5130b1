/** Marks an opening error that ends when the current owner leaves. The mark is enumerable, so that it survives a port. */
export const whileOwnerStays = (error: Error): Error => Object.assign(error, { dependsOnOwner: true });

/** Whether another attempt to open a database may succeed. It compares names, because each entry of the package has its own classes. */
export function isTransient(error: unknown, causesLeft = 3): boolean {
  const { name, code, reason, dependsOnOwner, cause } = Object(error);
  // The requests of a template or an upgrade wrap the storage's error.
  if (name !== 'StorageError' && cause && causesLeft > 0 && isTransient(cause, causesLeft - 1)) return true;
  if (name !== 'StorageError') return name === 'ModuleLoadError' || code === 'ERR_MODULE_NOT_FOUND' || dependsOnOwner === true;
  // An operator can grant access to a running server. In a browser that blocks storage, the backoff would only delay each error.
  return reason === 'denied' ? !('indexedDB' in globalThis) : ['busy', 'failed', 'full', 'taken'].includes(reason);
}
