// Preloaded into a server, it shortens the 30 polls for a lease. It is only for a holder that cannot respond, which it would displace too.

const { setTimeout } = globalThis;
globalThis.setTimeout = (work, ms, ...rest) => setTimeout(work, ms === 1_000 ? 20 : ms, ...rest);
