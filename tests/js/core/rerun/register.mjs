// Gives a test file the entry in SNOWGLOBE_TEST_ENTRY when it imports `snowglobe`.

import { registerHooks } from 'node:module';

registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier === 'snowglobe' ? process.env.SNOWGLOBE_TEST_ENTRY : specifier, context),
});
