/** Whether another attempt to open a database may succeed. It compares names, because each entry of the package has its own classes. */
export function isTransient(error: unknown): boolean {
  const { name, reason } = Object(error);
  return name === 'ModuleLoadError' || (name === 'StorageError' && (reason === 'busy' || reason === 'failed'));
}
