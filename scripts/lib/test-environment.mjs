// Keeps the settings of the developer's shell out of the tests.

import { devNull } from 'node:os';

/** They configure the AWS SDKs, the product or the form of a program's output. */
const REMOVED =
  /^(?:AWS_\w+|SNOWGLOBE_(?:ACCESS_KEY|ENCRYPTION_KEY|SHAKE_ENDPOINT)|NODE_(?:ENV|DEBUG|NO_WARNINGS|USE_ENV_PROXY)|FORCE_COLOR)$/;

/** Changes `env`, which the tests then inherit. A proxy stays, because some suites install packages. */
export function isolateTests(env = process.env) {
  for (const name of Object.keys(env)) if (REMOVED.test(name)) delete env[name];
  const listed = env.no_proxy || env.NO_PROXY;
  const direct = listed === '*' ? listed : [listed, '127.0.0.1,localhost,::1'].filter(Boolean).join();
  Object.assign(env, {
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
    AWS_EC2_METADATA_DISABLED: 'true',
    NO_PROXY: direct,
    no_proxy: direct,
  });
}
