import { useEffect, useState } from 'preact/hooks';
import type { Contributor } from '../../backend/metrics.js';
import { cellText } from '../../data/plain-json.js';
import { amount } from '../../data/words.js';
import { useAction } from '../../state/action.js';
import { backend } from '../../state/connection.js';
import { sentenceOf } from '../../state/notices.js';
import { mayControl } from '../../state/region.js';
import type { Scope } from './scope.js';
import './hottest.css';

const SHOWN = 6;
/** From this part of all requests on, a key is worth a word. */
const HOT = 0.25;

interface HottestProps {
  readonly scope: Scope;
  /** Grows whenever the numbers are to be read anew. */
  readonly turn: number;
}

/** The partition keys that are asked for most. They are counted once a person wants them to be. */
export function Hottest({ scope: { table = '', index }, turn }: HottestProps) {
  const [keys, setKeys] = useState<readonly Contributor[] | undefined>(undefined);
  const [problem, setProblem] = useState<string | undefined>(undefined);
  const region = backend.value;
  const isAllowed = mayControl.value;
  useEffect(() => {
    if (!isAllowed) return;
    let isLate = false;
    const read = async () => {
      try {
        const found = (await region?.control('contributors', table, index)) as
          | { accessedPartitions: readonly Contributor[] }
          | undefined;
        if (isLate) return;
        setKeys(found?.accessedPartitions);
        setProblem(undefined);
      } catch (error) {
        if (!isLate) setProblem(sentenceOf(error));
      }
    };
    void read();
    return () => {
      isLate = true;
    };
  }, [region, isAllowed, table, index, turn]);
  return (
    <section class="card hottest">
      <h2>Most accessed partition keys</h2>
      {!isAllowed ? (
        <p class="quiet">Requires a server started with snowglobe serve --control.</p>
      ) : problem !== undefined ? (
        <p class="quiet">{problem}</p>
      ) : keys === undefined || keys.length === 0 ? (
        <Uncounted table={table} index={index} />
      ) : (
        <Keys keys={keys} name={index ?? table} />
      )}
    </section>
  );
}

function Keys({ keys, name }: { readonly keys: readonly Contributor[]; readonly name: string }) {
  const all = keys.reduce((sum, { count }) => sum + count, 0);
  const most = keys[0]?.count ?? 1;
  return (
    <>
      <ol>
        {keys.slice(0, SHOWN).map(({ key, count }) => {
          const words = Object.values(key).map(wordsOf).join(' · ');
          return (
            <li key={words}>
              <span>{words}</span>
              <b class="number">{Math.round((100 * count) / all)} %</b>
              <i style={{ width: `${(100 * count) / most}%` }} />
            </li>
          );
        })}
      </ol>
      <p class="quiet">
        {most / all >= HOT && keys.length > 1
          ? `One key of ${name} receives ${Math.round((100 * most) / all)} % of all requests. A partition serves up to 3,000 RCU and 1,000 WCU: shard this hot key, or cache its reads.`
          : `Share of ${amount(all, 'request')} to ${name}.`}
      </p>
    </>
  );
}

/** A value of a key. Binary ones are told as bytes, which JSON makes an object of. */
function wordsOf(value: Readonly<Record<string, unknown>>): string {
  const { B } = value;
  if (typeof B !== 'object' || B === null) return cellText(value);
  return cellText({ B: Uint8Array.from(Object.values(B) as number[]).toBase64() });
}

function Uncounted({ table, index }: { readonly table: string; readonly index: string | undefined }) {
  const [isCounting, setCounting] = useState(false);
  const action = useAction('notice');
  const begin = () =>
    action.run({ table, label: 'Turning on Contributor Insights' }, async (writer) => {
      const of = { TableName: table, ...(index !== undefined && { IndexName: index }) };
      await writer.change('UpdateContributorInsights', { ...of, ContributorInsightsAction: 'ENABLE' });
      setCounting(true);
      return { text: 'Turned on Contributor Insights', isQuiet: true };
    });
  if (isCounting) return <p class="quiet">Contributor Insights is on. Keys appear with the next requests.</p>;
  return (
    <>
      <p class="quiet">No data. Contributor Insights counts the requests for each key.</p>
      <button type="button" {...action.attributes} onClick={() => void begin()}>
        Turn on Contributor Insights
      </button>
    </>
  );
}
