// Distinguishes a storage from its copies. Only a directory supports this.

export const locationId = Symbol.for('snowglobe.locationId');

export const locationIdOf = (storage: object): Promise<string> | undefined =>
  (storage as { [locationId]?(): Promise<string> })[locationId]?.();
