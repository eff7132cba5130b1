import { CAPACITY_MODES, STREAM_VIEWS, type TableRequest } from '../../data/table-request.js';
import { Field } from '../../parts/field.js';
import { CountInput, RESOURCE_NAME } from '../../parts/inputs.js';
import { Problem } from '../../parts/problem.js';
import { Segments } from '../../parts/segments.js';
import { Unenforced } from '../../parts/unenforced.js';
import { supports } from '../../state/target.js';
import { TableKeyFields } from '../table/keys/table-key-fields.js';
import type { Problems } from './create.js';
import { Indexes } from './indexes.js';

interface FormProps {
  readonly request: TableRequest;
  readonly expiry: string;
  readonly problems: Problems;
  readonly isMaking: boolean;
  readonly onChange: (request: TableRequest) => void;
  readonly onExpiry: (attribute: string) => void;
  readonly onMake: () => void;
}

/** The parts of a CreateTable request that most tables need. */
export function Form({ request, expiry, problems, isMaking, onChange, onExpiry, onMake }: FormProps) {
  const make = (event: SubmitEvent) => {
    event.preventDefault();
    onMake();
  };
  const { StreamSpecification: stream, ...withoutStream } = request;
  return (
    <form onSubmit={make}>
      <h1>Create table</h1>
      <Field label="Table name" problem={problems.name}>
        <input
          {...RESOURCE_NAME}
          value={String(request.TableName ?? '')}
          spellcheck={false}
          aria-invalid={problems.name !== undefined}
          onInput={(event) => onChange({ ...request, TableName: event.currentTarget.value })}
        />
      </Field>
      <TableKeyFields request={request} problem={problems.key} onChange={onChange} />
      <Indexes request={request} problem={problems.indexes} onChange={onChange} />
      <Billing request={request} problem={problems.billing} onChange={onChange} />
      {supports('streams') && (
        <Field label="Stream view type" hint="What DynamoDB Streams records for each write">
          <select
            value={String((stream as { readonly StreamViewType?: string } | undefined)?.StreamViewType ?? '')}
            onChange={({ currentTarget: { value } }) =>
              onChange(
                value === ''
                  ? withoutStream
                  : { ...request, StreamSpecification: { StreamEnabled: true, StreamViewType: value } },
              )
            }
          >
            <option value="">No stream</option>
            {Object.entries(STREAM_VIEWS).map(([id, content]) => (
              <option key={id} value={id}>
                {id}: {content}
              </option>
            ))}
          </select>
        </Field>
      )}
      {supports('ttl') && (
        <Field
          label="Time to Live (TTL) attribute"
          hint="Optional. A Number with the expiration time in Unix epoch seconds"
          problem={problems.expiry}
        >
          <input value={expiry} spellcheck={false} onInput={(event) => onExpiry(event.currentTarget.value)} />
        </Field>
      )}
      <button type="submit" class="main" disabled={isMaking}>
        Create table
      </button>
    </form>
  );
}

function Billing({ request, problem, onChange }: Pick<FormProps, 'request' | 'onChange'> & { problem: string | undefined }) {
  const { ProvisionedThroughput: units, ...rest } = request;
  const mode = request.BillingMode === 'PAY_PER_REQUEST' ? 'PAY_PER_REQUEST' : 'PROVISIONED';
  const given = { ReadCapacityUnits: 5, WriteCapacityUnits: 5, ...(units as Partial<Units> | undefined) };
  const choose = (BillingMode: keyof typeof CAPACITY_MODES) =>
    onChange(BillingMode === 'PROVISIONED' ? { ...rest, BillingMode, ProvisionedThroughput: given } : { ...rest, BillingMode });
  return (
    <fieldset class="billing">
      <legend>Capacity mode</legend>
      <Segments label="Capacity mode" choices={CAPACITY_MODES} chosen={mode} onChoose={choose} />
      {mode === 'PROVISIONED' && (
        <div class="units">
          {(['ReadCapacityUnits', 'WriteCapacityUnits'] as const).map((name) => (
            <Field key={name} label={name === 'ReadCapacityUnits' ? 'Read capacity (RCU)' : 'Write capacity (WCU)'}>
              <CountInput
                value={given[name]}
                onInput={(count) => onChange({ ...request, ProvisionedThroughput: { ...given, [name]: count } })}
              />
            </Field>
          ))}
        </div>
      )}
      {mode === 'PROVISIONED' && <Unenforced />}
      <Problem words={problem} />
    </fieldset>
  );
}

interface Units {
  readonly ReadCapacityUnits: number;
  readonly WriteCapacityUnits: number;
}
