// Lets a test cause a conflict from inside the function of a transaction or an update, on any host.

/** Returns a function that runs its argument in the asynchronous context of this call, as a concurrent caller would. */
export function otherCaller() {
  let start;
  const listen = () =>
    new Promise((resolve) => (start = resolve)).then(() => {
      listen();
      for (const run of queued.splice(0)) run();
    });
  const queued = [];
  listen();
  return (work) =>
    new Promise((resolve) => {
      queued.push(() => resolve(Promise.resolve().then(work)));
      start();
    });
}
