// The part of `node:test` that the API tests use, for workerd. It replaces that module in their bundle.

const suite = (title) => ({ title, children: [], before: [], after: [] });
let current;

export const before = (hook) => current.before.push(hook);
export const after = (hook) => current.after.push(hook);
export const test = (title, body) => current.children.push({ title, body });

export function describe(title, define) {
  const parent = current;
  current = suite(title);
  parent.children.push(current);
  define();
  current = parent;
}

async function outcome({ title, body }) {
  // For report() in workers.mjs.
  console.log(`test: ${title}`);
  // Lets workerd's event loop go idle. After minutes without that, its 30 s timeout of blockConcurrencyWhile() has fired immediately.
  await scheduler.wait(1);
  const hooks = [];
  try {
    await body({ after: (hook) => hooks.push(hook) });
    for (const hook of hooks) await hook();
    return undefined;
  } catch (error) {
    return `${error?.name}: ${error?.message}\n${error?.stack}`;
  }
}

/** Runs the tests that `load` defines, except those that `isExcluded(title)` rejects. Returns `{ title, failure }` for each. */
export async function runTests(load, isExcluded) {
  const root = suite('');
  current = root;
  await load();
  const results = [];
  async function run({ children, before, after }, prefix) {
    for (const hook of before) await hook();
    for (const child of children.filter(({ title }) => !isExcluded(title))) {
      if (child.body === undefined) await run(child, `${prefix}${child.title}: `);
      else results.push({ title: prefix + child.title, failure: await outcome(child) });
    }
    for (const hook of after) await hook();
  }
  await run(root, '');
  return results;
}
