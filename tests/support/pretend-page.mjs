/** Makes this process pass for a page during one test. Returns a function that dispatches lifecycle events, in one task. */
export function pretendPage(t) {
  const page = new EventTarget();
  globalThis.document = {};
  globalThis.addEventListener = page.addEventListener.bind(page);
  globalThis.removeEventListener = page.removeEventListener.bind(page);
  t.after(() => {
    for (const name of ['document', 'addEventListener', 'removeEventListener']) delete globalThis[name];
  });
  return (...types) => {
    for (const type of types) page.dispatchEvent(Object.assign(new Event(type), { persisted: true }));
  };
}
