// Warns of request fields that DynamoDB ignores, although their author expects an effect. Other unknown fields stay silent, because correct
// programs spread one object into several requests.
import { isRecord } from '../../base/checks.js';
import { warnOnce } from '../../base/warn-once.js';

const CONDITION = { FilterExpression: 'use ConditionExpression' };
const PAGE = { LastEvaluatedKey: 'pass it as ExclusiveStartKey', ConditionExpression: 'use FilterExpression' };

const REMEDIES: Record<string, Record<string, string> | undefined> = {
  CreateTable: {
    TimeToLiveSpecification: 'use the option template, or updateTimeToLive()',
    PointInTimeRecoverySpecification: 'use the option template, or updateContinuousBackups()',
  },
  PutItem: CONDITION,
  DeleteItem: CONDITION,
  TransactWriteItems: CONDITION,
  UpdateItem: { ...CONDITION, Item: 'use UpdateExpression' },
  Query: PAGE,
  Scan: { ...PAGE, KeyConditionExpression: 'use query()', ScanIndexForward: 'only query() is ordered' },
};

const LOWER_CASE = /^(?:limit|indexName|consistentRead|scanIndexForward|exclusiveStartKey|returnValues|[a-z]+Expression)$/;

const loggedFor = new WeakMap<object, Set<string>>();

/** A table's setting is reported once for each database. Any other field is reported once in all, because a Worker connects for each request. */
export function warnOfIgnoredFields(database: object, operation: string, request: Record<string, unknown>): void {
  for (const field in request) {
    if (field === 'TransactItems' && Array.isArray(request[field])) {
      const actions = request[field].flatMap((item) => Object.values(Object(item)));
      for (const action of actions)
        if (isRecord(action) && !(field in action)) warnOfIgnoredFields(database, operation, action);
    }
    const meant = LOWER_CASE.test(field) && field[0]!.toUpperCase() + field.slice(1);
    const remedy = meant ? !(meant in request) && `write ${meant}` : REMEDIES[operation]?.[field];
    if (typeof remedy !== 'string') continue;
    // Libraries pass defaults to every operation.
    if (/^scanIndex/i.test(field) ? request[field] !== false : !request[field]) continue;
    if (!loggedFor.has(database)) loggedFor.set(database, new Set());
    warnOnce(`${operation} ignores ${field}: ${remedy}`, operation === 'CreateTable' ? loggedFor.get(database) : undefined);
  }
}
