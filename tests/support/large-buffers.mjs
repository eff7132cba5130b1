// For tests that copy hundreds of megabytes. V8 counts buffers against the limit of its small heap, and would run a full collection every few megabytes.

import { setFlagsFromString } from 'node:v8';

if (process.version.startsWith('v20.')) setFlagsFromString('--heap-growing-percent=1000');
