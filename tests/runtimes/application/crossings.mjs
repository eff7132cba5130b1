// Terminates a script at a *crossing*: the start or the end of a call from JavaScript into wasm (`export`), or the other way (`import`).

let plan;

/** A weak reference to the memory of each wasm instance, except those that stand for another isolate's. */
export const memories = [];

export const crossingOf = (random) => [random.pick('import', 'export'), 1 + random.below(random.pick(4, 30, 200))];

/** Calls `terminate` at the nth crossing of a kind. It replaces the previous plan. */
export function terminateAt([kind, count] = [], terminate = undefined) {
  plan = terminate && { kind, left: count, terminate };
}

function cross(kind) {
  if (plan?.kind !== kind || --plan.left > 0) return;
  const { terminate } = plan;
  plan = undefined;
  try {
    terminate();
  } catch {
    // `ctx.abort()` throws while another object is running.
  }
}

function watched(kind, members) {
  const watch =
    (call) =>
    (...args) => {
      cross(kind);
      const result = call(...args);
      cross(kind);
      return result;
    };
  return mapValues(members, (member) => (typeof member === 'function' ? watch(member) : member));
}

const mapValues = (object, map) => Object.fromEntries(Object.entries(object).map(([name, value]) => [name, map(value)]));

export function watchCrossings() {
  WebAssembly.Instance = new Proxy(WebAssembly.Instance, {
    construct(Instance, [module, imports]) {
      const { exports } = new Instance(
        module,
        mapValues(imports, (members) => watched('import', members)),
      );
      if (!new Error().stack.includes('other-isolate')) memories.push(new WeakRef(exports.memory));
      return { exports: watched('export', exports) };
    },
  });
}
