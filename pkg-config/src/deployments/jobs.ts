// Chooses how the jobs of a database are woken.
import { Jobs } from '../database/jobs/jobs.js';
import { requestWaker, TimerWaker } from '../database/jobs/wakers.js';
import type { Host } from '../database/options/host.js';

/** For one engine of a single owner, or of a reader. */
export const engineJobs = ({ jobs, hasTimers }: Host): Jobs => jobs?.scope() ?? new Jobs(new TimerWaker(hasTimers));

/** For an instance of a shared database. A timer of one request must not do the work of the others. */
export const sharedJobs = (host: Host): Jobs => (host.isRequestScoped ? new Jobs(requestWaker) : engineJobs(host));
