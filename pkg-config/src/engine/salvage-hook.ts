// The hook through which `snowglobe salvage`, a separate bundle, reaches a database. Both use the same registered symbol.

/** The method that replaces a database's stored data by what is readable of it, closes the database, and returns the losses. */
export const salvage: unique symbol = Symbol.for('snowglobe.salvage');
