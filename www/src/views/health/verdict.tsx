import type { DatabaseStatus, StatusProblem } from 'snowglobe';
import { visible } from '../../data/plain-json.js';
import { amount } from '../../data/words.js';
import { Icon } from '../../parts/icon.js';

export const TONES = { ok: 'leaf', warning: 'lamp', critical: 'coral' } as const;
const TITLES = { ok: 'Healthy', warning: 'Needs attention', critical: 'Critical' } as const;

/** The overall state, and each problem with its action. A problem that many shards share is listed once. */
export function Verdict({ status: { state, problems, shards } }: { status: DatabaseStatus }) {
  const groups = new Map<string, [StatusProblem, ...StatusProblem[]]>();
  for (const problem of problems) {
    const key = `${problem.severity} ${problem.code} ${problem.action}`;
    groups.set(key, [...(groups.get(key) ?? []), problem]);
  }
  const affected = new Set(problems.map(({ shard }) => shard)).size;
  const scope = shards.length > 1 ? ` in ${affected} of ${amount(shards.length, 'shard')}` : '';
  const summary = groups.size === 0 ? 'No problems found.' : `${amount(groups.size, 'problem')}${scope}.`;
  return (
    <section class="card health-verdict" data-tone={TONES[state]} aria-label="Verdict">
      <div role="status">
        <Icon name={state === 'ok' ? 'check' : 'warning'} />
        <h2>{shards.length === 0 ? 'No database' : TITLES[state]}</h2>
        <p>{shards.length === 0 ? 'It has been destroyed, or was never created.' : summary}</p>
      </div>
      {groups.size > 0 && (
        <ul aria-label="Problems">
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
