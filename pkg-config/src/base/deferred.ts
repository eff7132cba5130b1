// Promises that are settled from outside. Their rejection is no error if nobody waits for it.

export interface Deferred {
  readonly promise: Promise<void>;
  resolve(): void;
  reject(error: unknown): void;
}

export function deferred(): Deferred {
  const result = Promise.withResolvers<void>();
  result.promise.catch(() => {});
  return result;
}

export function failed(error: unknown): Promise<void> {
  const { promise, reject } = deferred();
  reject(error);
  return promise;
}
