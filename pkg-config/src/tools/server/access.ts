// Access keys and resource policies for the routes that the server answers itself. The engine makes both decisions, as it does for operations.
import type { AccessCheck, HttpRequest, HttpResponse } from '../../database/client/http.js';
import { errorIn, type ServerRequest } from './messages.js';

/** Why a request may not proceed, as one of DynamoDB's errors. */
export interface Denial {
  readonly name: string;
  readonly message: string;
}

/** Asks the engine about one request, now. Resolves to undefined if it may proceed. */
export type Authorizer = (check: AccessCheck) => Promise<Denial | undefined>;

/** The authorizer of a request to a database with access keys. `route` says how the request may present its key. */
export function authorizerOf(
  exchange: (request: HttpRequest) => Promise<HttpResponse>,
  request: ServerRequest,
  route: Pick<AccessCheck, 'service' | 'isKeyOptional'>,
): Authorizer {
  return async (check) => {
    const response = await exchange({ ...request, check: { ...route, ...check } });
    return response.status === 200 ? undefined : errorIn(response);
  };
}

/** The authorizer of a database without access keys. */
export const allowAll: Authorizer = async () => undefined;

/** Evaluates a table's policy for an action that has no parameters. A table that does not exist denies nothing. */
export async function tableDenial(
  authorize: Authorizer,
  action: string,
  TableName: string,
  IndexName?: string,
): Promise<Denial | undefined> {
  const denial = await authorize({ operation: 'DescribeTable', input: JSON.stringify({ TableName }), action });
  if (denial?.name === 'AccessDeniedException') return denial;
  if (IndexName === undefined) return undefined;
  const input = JSON.stringify({ TableName, IndexName });
  const ofIndex = await authorize({ operation: 'DescribeContributorInsights', input, action });
  return ofIndex?.name === 'AccessDeniedException' ? ofIndex : undefined;
}
