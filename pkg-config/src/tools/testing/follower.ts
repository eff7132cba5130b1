// Objects that stand for whichever object is the present one: a test file makes clients once, and each test's requests go to a database of
// its own.

/** What a follower follows. */
export interface Followed<T extends object> {
  /** The present object; undefined if there is none yet. */
  now(): T | undefined;
  /** Resolves to the first object. If it is absent, nothing can be called before there is one. */
  first?: (() => Promise<T>) | undefined;
}

/**
 * Makes an object of a class whose members are those of the present object. What is in `own`, or is put on the follower, stays there. A method
 * that is called before there is an object waits for it, and returns a promise.
 */
export function follower<T extends object>(prototype: T, { now, first }: Followed<T>, own: Partial<T> = {}): T {
  const shell = Object.create(prototype) as T;
  Object.assign(shell, own);
  return new Proxy(shell, {
    get(target, name, self) {
      if (Object.hasOwn(target, name) || name === 'constructor') return Reflect.get(target, name, self);
      const present = now();
      if (present !== undefined) return memberOf(present, name);
      // Who asks for `then` wants to know whether this is a promise.
      if (!(name in target) || typeof name === 'symbol') return undefined;
      if (first === undefined)
        throw new Error(`${String(name)} is only available in tests and their hooks: the database is not open yet`);
      return (...args: unknown[]) => first().then((object) => (memberOf(object, name) as Method)(...args));
    },
  });
}

type Method = (...args: unknown[]) => unknown;

function memberOf(object: object, name: PropertyKey): unknown {
  const member: unknown = Reflect.get(object, name);
  return typeof member === 'function' ? member.bind(object) : member;
}
