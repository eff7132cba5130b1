// The safety rules of a shard's host. Those of the protocol have canaries in the Rust simulator. patches.mjs describes the format.

export default {
  'a message leaves only when the state that it shows is stored': {
    file: 'integrations/cloudflare/object/spread/carrier.js',
    find: "await session.whenStored('write');",
    replace: 'if (!CANARY) $&',
    with: ['startsSplit', 'resets', 'outages', 'fatalOutages', 'transactions'],
  },
  "a child's handler waits for its parent's": {
    file: 'integrations/cloudflare/object/spread/spread.js',
    find: 'this.#handover?.mayChildrenStart() ?? true',
    replace: 'CANARY || ($&)',
    with: ['slowHandlers'],
  },
};
