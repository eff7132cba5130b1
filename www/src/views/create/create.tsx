import { useState } from 'preact/hooks';
import { formatJson } from '../../backend/json.js';
import { linesOf, namedBy } from '../../data/lines.js';
import { parseObject } from '../../data/plain-json.js';
import { newRequest, type TableRequest, withIndexCapacity } from '../../data/table-request.js';
import { Field } from '../../parts/field.js';
import { useAction } from '../../state/action.js';
import { sentenceOf } from '../../state/notices.js';
import { onward, route } from '../../state/route.js';
import { readTables, waitWhile } from '../../state/tables.js';
import type { Outcome } from '../../state/undo-history.js';
import type { Writer } from '../../state/writer.js';
import { KeyMap } from '../table/keys/key-map.js';
import { Form } from './form.js';
import { type Part, partOf } from './problems.js';
import './create.css';

export type Problems = Readonly<Partial<Record<Part, string>>>;

/** A new table: a form, a drawing of its keys, and the request that is sent. Each follows the other. */
export function Create() {
  const [request, setRequest] = useState(() => newRequest(route.value.query['name'] ?? ''));
  const [text, setText] = useState(() => written(request));
  const [expiry, setExpiry] = useState('');
  const [problems, setProblems] = useState<Problems>({});
  const action = useAction('inline');

  const fillIn = (filled: TableRequest) => {
    const next = withIndexCapacity(filled, request);
    setRequest(next);
    setText(written(next));
    setProblems({});
  };
  const write = (next: string) => {
    setText(next);
    try {
      setRequest(JSON.parse(formatJson(parseObject(next))) as TableRequest);
      setProblems({});
    } catch (error) {
      setProblems({ request: sentenceOf(error) });
    }
  };
  const make = async () => {
    await action.run({ table: String(request.TableName), label: 'Creating the table' }, (writer) =>
      makeTable(writer, text, expiry),
    );
    const problem = action.problem.value;
    if (problem !== undefined) setProblems({ [partOf(problem)]: problem });
  };

  const lines = linesOf(request);
  return (
    <div class="create">
      <Form
        request={request}
        expiry={expiry}
        problems={problems}
        isMaking={action.isBusy.value}
        onChange={fillIn}
        onExpiry={setExpiry}
        onMake={() => void make()}
      />
      <div>
        <section class="card">
          <h2>Key schema and projections</h2>
          <KeyMap lines={lines} attributes={namedBy(lines)} />
        </section>
        <section class="card">
          <Field label="CreateTable request" problem={problems.request}>
            <textarea
              rows={Math.min(30, Math.max(12, text.split('\n').length + 1))}
              spellcheck={false}
              value={text}
              aria-invalid={problems.request !== undefined}
              onInput={(event) => write(event.currentTarget.value)}
            />
          </Field>
        </section>
      </div>
    </div>
  );
}

/** The request as a person would write it: what is small stands on one line. */
function written(request: TableRequest): string {
  return formatJson(request, 2).replace(
    /\{\n\s*([^{}[\]]+?)\n\s*\}/g,
    (_, members: string) => `{ ${members.replace(/\n\s*/g, ' ')} }`,
  );
}

/** Sends the request, and goes to the new table. */
async function makeTable(writer: Writer, text: string, expiry: string): Promise<Outcome> {
  const goOn = onward();
  const request = parseObject(text);
  const TableName = String(request['TableName']);
  await writer.change('CreateTable', request);
  // DynamoDB rejects reads and the TTL setting until then.
  await waitWhile('CREATING', TableName, writer.region);
  let outcome: Outcome = { text: `Created ${TableName}`, isQuiet: true };
  if (expiry !== '') {
    const TimeToLiveSpecification = { Enabled: true, AttributeName: expiry };
    await writer.change('UpdateTimeToLive', { TableName, TimeToLiveSpecification }).catch((error: unknown) => {
      outcome = { text: `The table was created, but TTL could not be turned on: ${sentenceOf(error)}`, isProblem: true };
    });
  }
  await readTables();
  goOn(['table', TableName, 'items']);
  return outcome;
}
