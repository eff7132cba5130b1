// The model of releases. See "The model of releases" in docs/internals/testing.md.

import { testDeployments } from '../model/processes.mjs';

testDeployments('a database loses nothing, whichever releases it skips or rolls back', import.meta.url);
