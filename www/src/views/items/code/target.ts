// Where code that is copied from the console sends its requests.
import type { TableDescription } from '../../../data/table.js';
import { backend, storedKeys } from '../../../state/connection.js';

export interface Target {
  readonly endpoint: string;
  readonly region: string;
  /** True if the endpoint verifies signatures. The keys for them are never written into code. */
  readonly isSigned: boolean;
}

/** Where `snowglobe serve` answers, if nobody tells it otherwise. */
export const DEFAULT_ENDPOINT = 'http://127.0.0.1:8000';

/** The endpoint of this page. A region in the browser has none. */
export function targetOf({ TableArn }: TableDescription): Target {
  const { kind, endpoint } = backend.value ?? {};
  return {
    endpoint: endpoint?.url ?? DEFAULT_ENDPOINT,
    region: endpoint?.region ?? TableArn.split(':')[3] ?? '',
    isSigned: (kind === 'proxy' && endpoint !== undefined) || (kind === 'endpoint' && storedKeys() !== undefined),
  };
}
