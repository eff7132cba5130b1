// What the test files of a suite need to start browsers.

/** Calls `work` with the variables for the test files. `executables` is the result of `availableBrowsers()`. */
export const withSharedBrowsers = async (executables, work) => work(executables);
