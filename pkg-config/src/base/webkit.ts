/** True in Safari, and in every other browser on its engine. */
export const isWebKit = (): boolean => /AppleWebKit(?!.*Chrome\/)/.test(globalThis.navigator?.userAgent);

/** Only the message identifies this `UnknownError`. It also matches a StorageError that wraps one, in any tab. */
export const isServerLost = (error: unknown): boolean => /Indexed Database server lost/.test(Object(error).message);
