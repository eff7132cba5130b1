/** Runs asynchronous functions one at a time, in call order. */
export class Mutex {
  #tail = Promise.resolve();

  run(work) {
    const result = this.#tail.then(work);
    this.#tail = result.catch(() => {});
    return result;
  }
}
