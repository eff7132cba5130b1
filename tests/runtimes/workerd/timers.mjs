// Counts the pending timers of the isolate. It is imported before the package, which keeps the host's functions.

const { setTimeout: set, clearTimeout: clear } = globalThis;

const pendingTimers = new Set();
globalThis.pendingTimers = pendingTimers;

globalThis.setTimeout = (call, ms) => {
  const timer = set(() => {
    pendingTimers.delete(timer);
    call();
  }, ms);
  pendingTimers.add(timer);
  return timer;
};

globalThis.clearTimeout = (timer) => {
  pendingTimers.delete(timer);
  clear(timer);
};
