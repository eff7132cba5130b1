// The rules of the memory budget. patches.mjs describes the format.

export const common = { without: ['checkpoints', 'observers'] };

export default {
  'reads evict from the caches of other databases': {
    // With a target above the limit, only a write that would be rejected evicts.
    file: 'database/options/options.js',
    find: 'budgetHost:',
    replace: 'budgetBytes: CANARY ? 2 ** 32 : undefined, $&',
    failsWith: 'wasm memory exceeds the limit',
  },
  'pressure flushes the overlays of idle databases': {
    file: 'database/options/memory-budget.js',
    find: 'tenant.relieve(isUrgent)',
    replace: 'CANARY ? 0 : $&',
    failsWith: 'a tenant has failed: Not enough memory',
  },
};
