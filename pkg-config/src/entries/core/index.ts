// The public surface of `snowglobe/core`. It keeps the types of the classes that it lacks, so that both entries have the same `Snowglobe` type.

export * from '../../common.js';
export type * from '../../index.js';
