import { nameIn, type TableRequest, typeIn, withKey, withType } from '../../../data/table-request.js';
import { KeyField } from './key-field.js';

interface TableKeyFieldsProps {
  readonly request: TableRequest;
  /** Attributes that are offered. */
  readonly known?: readonly string[];
  readonly problem?: string | undefined;
  readonly onChange: (request: TableRequest) => void;
}

/** The primary key of a new table. */
export function TableKeyFields({ request, known = [], problem, onChange }: TableKeyFieldsProps) {
  const [partition, sort] = [nameIn(request.KeySchema, 'HASH'), nameIn(request.KeySchema, 'RANGE')];
  const typeOf = (name: string) => typeIn(request, name);
  return (
    <>
      <KeyField
        label="Partition key"
        hint="Every GetItem and Query needs its value"
        problem={problem}
        name={partition}
        typeOf={typeOf}
        known={known}
        isRequired
        onChange={(name, type) => onChange(withType(withKey(request, name, sort), name, type))}
      />
      <KeyField
        label="Sort key"
        hint="Optional. Orders items within a partition key"
        name={sort}
        typeOf={typeOf}
        known={known}
        onChange={(name, type) => onChange(withType(withKey(request, partition, name), name, type))}
      />
    </>
  );
}
