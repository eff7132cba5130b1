import {
  CAPACITY_MODES,
  nameIn,
  STREAM_VIEWS,
  type TableRequest,
  typeIn,
  withKey,
  withType,
} from '../../data/table-request.js';
import { Field } from '../../parts/field.js';
import { Problem } from '../../parts/problem.js';
import { Segments } from '../../parts/segments.js';
import { supports } from '../../state/target.js';
import { KeyField } from '../table/keys/key-field.js';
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
  const partition = nameIn(request.KeySchema, 'HASH');
  const sort = nameIn(request.KeySchema, 'RANGE');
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
          value={String(request.TableName ?? '')}
          spellcheck={false}
          aria-invalid={problems.name !== undefined}
          onInput={(event) => onChange({ ...request, TableName: event.currentTarget.value })}
        />
      </Field>
      <KeyField
        label="Partition key"
        hint="Every GetItem and Query needs its value"
        problem={problems.key}
        name={partition}
        type={typeIn(request, partition)}
        onName={(name) => onChange(withKey(request, name, sort))}
        onType={(type) => onChange(withType(request, partition, type))}
      />
      <KeyField
        label="Sort key"
        hint="Optional. Orders items within a partition key"
        name={sort}
        type={typeIn(request, sort)}
        onName={(name) => onChange(withKey(request, partition, name))}
        onType={(type) => onChange(withType(request, sort, type))}
      />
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
              <input
                type="number"
                value={given[name]}
                onInput={(event) =>
                  onChange({ ...request, ProvisionedThroughput: { ...given, [name]: event.currentTarget.valueAsNumber || 0 } })
                }
              />
            </Field>
          ))}
        </div>
      )}
      <Problem words={problem} />
    </fieldset>
  );
}

interface Units {
  readonly ReadCapacityUnits: number;
  readonly WriteCapacityUnits: number;
}
