// `node bench/supabase/run.mjs`: runs the `supabase` section on a package that is already built.
//
//   --package DIRECTORY   the package; by default pkg
//   --baseline BUILD      the other build of `writer`: a directory, or `released`
//   --subjects A,B        the data sets: kv, gsi, expired, backfill, small
//   --workloads A,B       the phases: writer, writes, first-cleanup, second-cleanup, distant-get, sweep, batch-get, backfill, reads
//   --scale SHARE         scales the default sizes of kv and gsi
//   --size MB             the loaded data; by default 500 for kv, and 100 for gsi
//   --overwrite MB        the overwrites; by default 50
//   --interval SECONDS    the simulated time between the requests beside due work; by default 60
//   --requests N          the requests after which a cleanup counts as unfinished; by default 300
//   --wait SECONDS        the wait of a slow request; by default 30
//   --jobs N              the data sets that run at a time; by default 1

import { parseArgs } from 'node:util';
import { resolveBaseline } from '../baseline.mjs';
import { positiveOption } from '../options.mjs';
import { measureSupabase } from './section.mjs';

const NAMES = 'package baseline subjects workloads scale size overwrite interval requests wait jobs'.split(' ');
const { values: options } = parseArgs({ options: Object.fromEntries(NAMES.map((name) => [name, { type: 'string' }])) });

await measureSupabase({
  directory: options.package,
  baseline: options.baseline && (await resolveBaseline(options.baseline)).directory,
  dataSets: options.subjects?.split(','),
  phases: options.workloads?.split(','),
  scale: positiveOption(options, 'scale'),
  megabytes: positiveOption(options, 'size'),
  overwriteMb: positiveOption(options, 'overwrite'),
  intervalSeconds: positiveOption(options, 'interval'),
  requestsMax: positiveOption(options, 'requests'),
  waitSeconds: positiveOption(options, 'wait'),
  jobs: Math.ceil(positiveOption(options, 'jobs') ?? 1),
});
