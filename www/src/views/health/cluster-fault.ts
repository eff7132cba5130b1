// `status()` checks the host and the storage. An outage of the simulated cluster is only in its views.
import type { DatabaseStatus, StatusProblem } from 'snowglobe';
import { frame } from '../../state/region.js';
import { statusOf } from '../region/status.js';

type Severity = StatusProblem['severity'];

export function clusterFault(): { readonly severity: Severity; readonly text: string } | undefined {
  if (frame.value === undefined) return undefined;
  const { tone, text } = statusOf(frame.value);
  return tone === 'bad' || tone === 'warning' ? { severity: tone === 'bad' ? 'critical' : 'warning', text } : undefined;
}

/** The highest severity; undefined if there is none. */
export function worse(...states: readonly (DatabaseStatus['state'] | undefined)[]): Severity | undefined {
  return (['critical', 'warning'] as const).find((severity) => states.includes(severity));
}
