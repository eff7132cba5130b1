// The safety rules of evicting the engine of a Durable Object. patches.mjs describes the format.

export default {
  'an engine with unstored relaxed writes is not evicted': {
    file: 'hosts/durable-object/registry.js',
    find: '&& !lease.hasUnstoredWrites',
    replace: '&& (CANARY || !lease.hasUnstoredWrites)',
    with: ['relaxed'],
  },
  'an engine is idle only when it has stored everything': {
    file: 'hosts/durable-object/lease.js',
    find: 'this.handles.size === 1 && this.#isSaved',
    replace: 'this.handles.size === 1 && (CANARY || this.#isSaved)',
    with: ['relaxed'],
  },
  'a write that an eviction has interrupted is not executed again': {
    file: 'hosts/durable-object/reloading-backend.js',
    find: 'error.mayHaveWritten',
    replace: '!CANARY && $&',
    without: ['relaxed'],
  },
};
