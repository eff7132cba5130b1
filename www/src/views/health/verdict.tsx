import type { DatabaseStatus, StatusProblem } from 'snowglobe';
import { visible } from '../../data/plain-json.js';
import { amount } from '../../data/words.js';
import { Icon } from '../../parts/icon.js';
import { address } from '../../state/route.js';
import { clusterFault, worse } from './cluster-fault.js';

export const TONES = { ok: 'leaf', warning: 'lamp', critical: 'coral' } as const;
const TITLES = { ok: 'Healthy', warning: 'Needs attention', critical: 'Critical' } as const;
const CONSEQUENCES = {
  warning: 'Another fault can cause an outage.',
  critical: 'Writes and strongly consistent reads wait or fail in such a partition.',
} as const;

/** The overall state, and each problem with its action. A problem that many shards share is listed once. */
export function Verdict({ status }: { status: DatabaseStatus }) {
  const { problems, shards } = status;
  const fault = clusterFault();
  const state = worse(status.state, fault?.severity) ?? 'ok';
  const groups = new Map<string, [StatusProblem, ...StatusProblem[]]>();
  for (const problem of problems) {
    const key = `${problem.severity} ${problem.code} ${problem.action}`;
    groups.set(key, [...(groups.get(key) ?? []), problem]);
  }
  const affected = new Set(problems.map(({ shard }) => shard)).size;
  const total = groups.size + Number(fault !== undefined);
  const scope = shards.length > 1 && affected > 0 ? ` in ${affected} of ${amount(shards.length, 'shard')}` : '';
  const summary = total === 0 ? 'No problems found.' : `${amount(total, 'problem')}${scope}.`;
  return (
    <section class="card health-verdict" data-tone={TONES[state]} aria-label="Verdict">
      <div role="status">
        <Icon name={state === 'ok' ? 'check' : 'warning'} />
        <h2>{shards.length === 0 ? 'No database' : TITLES[state]}</h2>
        <p>{shards.length === 0 ? 'It has been destroyed, or was never created.' : summary}</p>
      </div>
      {total > 0 && (
        <ul aria-label="Problems">
          {fault !== undefined && (
            <li>
              <span class="tag" data-tone={TONES[fault.severity]}>
                {fault.severity}
              </span>
              <div>
                <b>{fault.text}</b>
                <p>
                  {CONSEQUENCES[fault.severity]} See the simulated faults in <a href={address(['region'])}>Region</a>.
                </p>
              </div>
            </li>
          )}
          {[...groups].map(([key, [first, ...others]]) => (
            <li key={key}>
              <span class="tag" data-tone={TONES[first.severity]}>
                {first.severity}
              </span>
              <div>
                <b>{visible(first.message)}</b>
                <p>{visible(first.action)}</p>
                <small>
                  <code>{first.code}</code> in {visible(first.shard)}
                </small>
                {others.length > 0 && (
                  <details>
                    <summary>{amount(others.length, 'more report')}</summary>
                    {others.map(({ shard, message }, n) => (
                      <p key={n}>{visible(`${shard}: ${message}`)}</p>
                    ))}
                  </details>
                )}
              </div>
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}
